/* properties.h - reads Java's properties into a JSON object of strings. A later value replaces an earlier one. */
#ifndef PACT_SWITCH_PROPERTIES_H
#define PACT_SWITCH_PROPERTIES_H

#include <jansson.h>

/* Reads the text of a properties file. Blanks around a value are removed, as ZooKeeper removes them. */
void properties_parse(const char *text, json_t *into);
/* Finds the options -DNAME=VALUE in a shell script, without running the script. "zookeeper.NAME" is stored as "NAME",
 * which is its name in zoo.cfg. Other names keep their "-D". */
void properties_scan_script(const char *text, json_t *into);
/* Does the same for one word, which is modified. */
void properties_take_option(char *word, json_t *into);

#endif
