/* wrap.h - lets the simulator stand between the product and a function that it calls.
 *
 * CMakeLists.txt gives the linker --wrap=NAME for each __wrap_NAME that a source file defines. The linker then sends
 * calls of NAME from other files there, and __real_NAME is the function itself. */
#ifndef PACT_SIM_WRAP_H
#define PACT_SIM_WRAP_H

/* Declares both with the type of the function, so that the compiler notices when that type changes. */
#define WRAP(name) extern __typeof__(name) __real_##name, __wrap_##name

#endif
