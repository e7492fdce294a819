/* wrap.h - lets the simulator intercept the product's calls of a function. CMakeLists.txt gives the linker --wrap=NAME
 * for each __wrap_NAME that a source file defines. Calls of NAME from other files then go to __wrap_NAME, and
 * __real_NAME is the original function. */
#ifndef PACT_SIM_WRAP_H
#define PACT_SIM_WRAP_H

/* Declares both with the type of the function, so that the compiler notices when that type changes. */
#define WRAP(name) extern __typeof__(name) __real_##name, __wrap_##name

#endif
