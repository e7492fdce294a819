# Prints the Markdown of one manual page, for lowdown. Run it in docs/:
#   awk -v manual=pactd.8 -v release=1.4.0 -f man/join.awk man/contents
#
# Headings of the first two levels become sections. A link becomes its text, and names its target if that is in another
# manual page. A table becomes a list, because most tables are too wide for a terminal. Pictures are left out.

/^pact/ { manuals[++manual_count] = $1; summary[$1] = substr($0, length($1) + 2) }

/^ / {
    for (i = 1; i <= NF; i++) {
        manual_of[$i] = manuals[manual_count]
        if (manual_of[$i] == manual)
            pages[++page_count] = $i
    }
}

function name_of(file) { return substr(file, 1, length(file) - 2) }
function section_of(file) { return substr(file, length(file)) }
function citation(file) { return name_of(file) "(" section_of(file) ")" }

function link_text(text, target, page,    path) {
    sub(/#.*/, "", target)
    if (target ~ /:/)
        return text " (" target ")"
    path = "docs/" page
    if (target != "")
        sub(/[^\/]*$/, target, path)
    while (path ~ /[a-z]+\/\.\.\//)
        sub(/[a-z]+\/\.\.\//, "", path)
    target = substr(path, length("docs/") + 1)
    if (!(target in manual_of))
        return text " (" path ")"
    if (text == name_of(manual_of[target]))
        return citation(manual_of[target])
    return "*" text "*" (manual_of[target] == manual ? "" : " [" citation(manual_of[target]) "]")
}

function without_links(line, page,    done, part) {
    while (match(line, /\[[^][]*\]\([^)]*\)/)) {
        split(substr(line, RSTART + 1, RLENGTH - 2), part, /\]\(/)
        done = done substr(line, 1, RSTART - 1) link_text(part[1], part[2], page)
        line = substr(line, RSTART + RLENGTH)
    }
    return done line
}

# Returns a table's row as an item of a list. Row 1 has the names of the columns, and row 2 has only dashes.
function item(line, row,    cell, count, text, i) {
    gsub(/(<br>)+/, ", ", line)
    count = split(line, cell, / ?\| ?/) - 1
    match(line, /^ */)
    text = substr(line, 1, RLENGTH)
    if (row == 1)
        split(line, column, / ?\| ?/)
    if (row <= 2)
        return row == 1 && count == 3 ? text "*" cell[2] ": " cell[3] "*" : ""
    if (count == 3)
        return text "- " cell[2] ": " cell[3]
    text = text "- *" column[2] ":* " cell[2]
    for (i = 3; i <= count; i++)
        text = text "  \n  *" column[i] ":* " cell[i]
    return text
}

# A program's page ends with its exit status and its examples. Those sections are kept for the end of the manual page.
function print_page(page,    line, status, in_code, in_ending, row) {
    while ((status = (getline line < page)) > 0) {
        gsub(/…/, "...", line)
        if (line ~ /^ *```/)
            in_code = !in_code
        if (!in_code) {
            if (line ~ /^ *(<!--|!\[)/ || line == "# " name_of(manual))
                continue
            in_ending = in_ending || line == "## Exit status"
            row = line ~ /^ *\|/ ? row + 1 : 0
            line = without_links(line, page)
            if (row)
                line = item(line, row)
            if (sub(/^##? /, "# ", line))
                line = toupper(line)
            sub(/^###/, "##", line)
        }
        if (in_ending)
            ending = ending line "\n"
        else
            print line
    }
    if (status < 0) {
        print "join.awk: cannot read " page > "/dev/stderr"
        exit 1
    }
    print ""
}

END {
    # The release stands in place of a date, so that each build gives the same bytes.
    printf "title: %s\nsection: %s\ndate: %s\nsource: pactfs\n\n", toupper(name_of(manual)), section_of(manual), release
    printf "# NAME\n\n%s - %s\n\n", name_of(manual), summary[manual]
    for (i = 1; i <= page_count; i++)
        print_page(pages[i])
    for (i = 1; i <= manual_count; i++)
        if (manuals[i] != manual)
            others = others (others == "" ? "" : ", ") citation(manuals[i])
    printf "%s\n# SEE ALSO\n\n%s\n", ending, others
}
