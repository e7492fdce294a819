#include "fs/pactctl/setup/overrides.h"

#include "fs/pactctl/setup/replica_config.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/os/config.h"

#define ADDED_SUFFIX    " # set by pactctl host configure"
#define REPLACED_PREFIX "# replaced by pactctl host configure: "

/* Returns NULL, or a static message. The caller frees line->parts in both cases. */
static const char *split_line(const char *text, struct config_line *line)
{
    *line = (struct config_line){.text = text, .parts = mem_text(text)};
    const char *wrong = config_cut(line->parts, &line->name, &line->value);
    if (wrong != NULL)
        line->name = NULL;
    return wrong;
}

static const struct config_line *find_override(const struct overrides *overrides, const char *name)
{
    for (size_t i = 0; name != NULL && i < overrides->count; i++)
        if (strcmp(overrides->list[i].name, name) == 0)
            return &overrides->list[i];
    return NULL;
}

static const char *refuse_override(const struct overrides *overrides, const struct config_line *line)
{
    if (replica_config_is_about_member(line->text))
        return "host configure changes neither the members nor the key, and makes no repair";
    if (find_override(overrides, line->name) != NULL)
        return "this setting is given twice";
    return overrides->count == OVERRIDES_MAX ? "there are too many settings" : NULL;
}

int overrides_parse(struct overrides *overrides, char *text)
{
    overrides->count = 0;
    overrides->kept_name = NULL;
    while (text != NULL) {
        struct config_line line;
        const char *wrong = split_line(strsep(&text, "\n"), &line);
        if (line.name != NULL)
            wrong = refuse_override(overrides, &line);
        if (line.name != NULL && wrong == NULL)
            overrides->list[overrides->count++] = line;
        else
            free(line.parts);
        if (wrong != NULL)
            return usage("%s: %s", line.text, wrong);
    }
    return EXIT_DONE;
}

const char *overrides_keep(struct overrides *overrides, const char *name)
{
    const struct config_line *override = find_override(overrides, name);
    overrides->kept_name = name;
    return override != NULL ? override->value : NULL;
}

static bool is_kept_setting(const struct overrides *overrides, const char *name)
{
    return name != NULL && overrides->kept_name != NULL && strcmp(name, overrides->kept_name) == 0;
}

const char *overrides_unwrap(const char *line)
{
    return strncmp(line, REPLACED_PREFIX, strlen(REPLACED_PREFIX)) == 0 ? line + strlen(REPLACED_PREFIX) : line;
}

/* Prints what becomes of a line of pactd.conf. Returns the override that the line fulfils, or NULL. */
static const struct config_line *rewrite_line(const struct overrides *overrides, const char *written, FILE *to)
{
    const char *text = overrides_unwrap(written);
    struct config_line line;
    split_line(text, &line);
    const struct config_line *override = find_override(overrides, line.name);
    const bool fulfils = override != NULL && strcmp(override->value, line.value) == 0;
    const bool was_added = line.name != NULL && strstr(text, ADDED_SUFFIX) != NULL;
    const bool is_kept = is_kept_setting(overrides, line.name);
    free(line.parts);
    if (is_kept)
        fprintf(to, "%s\n", written);
    else if (fulfils)
        fprintf(to, "%s\n", text);
    else if (!was_added)
        fprintf(to, "%s%s\n", override != NULL ? REPLACED_PREFIX : "", text);
    return fulfils ? override : NULL;
}

char *overrides_apply(const struct overrides *overrides, const char *config)
{
    bool is_fulfilled[OVERRIDES_MAX] = {0};
    char *copy = mem_text(config), *result = NULL;
    size_t len;
    FILE *to = mem_check(open_memstream(&result, &len));
    for (char *rest = copy; rest != NULL && *rest != '\0';) {
        const struct config_line *fulfilled = rewrite_line(overrides, strsep(&rest, "\n"), to);
        if (fulfilled != NULL)
            is_fulfilled[fulfilled - overrides->list] = true;
    }
    for (size_t i = 0; i < overrides->count; i++)
        if (!is_fulfilled[i] && !is_kept_setting(overrides, overrides->list[i].name))
            fprintf(to, "%s" ADDED_SUFFIX "\n", overrides->list[i].text);
    fclose(to);
    free(copy);
    return mem_check(result);
}

void overrides_free(struct overrides *overrides)
{
    for (size_t i = 0; i < overrides->count; i++)
        free(overrides->list[i].parts);
    overrides->count = 0;
}
