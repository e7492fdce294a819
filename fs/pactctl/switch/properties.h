/* properties.h - reads Java's properties into a JSON object. A later value replaces an earlier one. */
#ifndef PACT_SWITCH_PROPERTIES_H
#define PACT_SWITCH_PROPERTIES_H

#include <jansson.h>

/* Reads the text of a properties file. Blanks around a value are removed, as ZooKeeper removes them. */
void properties_parse(const char *text, json_t *into);
/* Finds the options -DNAME=VALUE in a shell script or a list of Java's options, without running anything.
 * "zookeeper.NAME" is stored as "NAME", which is its name in zoo.cfg. Other names keep their "-D". A value that only a
 * shell could compute is stored as null. */
void properties_scan_script(const char *text, json_t *into);
/* Does the same for one argument of Java, which begins with "-D", and is taken as it is. */
void properties_take_option(const char *word, json_t *into);

#endif
