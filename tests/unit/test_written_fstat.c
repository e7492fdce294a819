/* Tests which reader an fstat(2) moves on, when the mount may have taken one thread's descriptor for another's. */
#include "tests/support/written_world.h"

enum { OLD_BYTES = 8, NEW_BYTES = 12, ENOUGH_BYTES = 100 };
enum way { BY_READ, BY_READ_OF_SAME_NUMBER, BY_PREAD };

static struct descriptor *open_reader(size_t number, int32_t pid)
{
    return world_open_at(&world.fds[number], &world.files[0], pid, READ);
}

/* Returns the size of the version that answers the read. */
static uint64_t read_at(struct descriptor *reader, uint64_t offset, enum way way)
{
    struct visit visit = {.family = world_actor_of(PARENT).family, .names_offset = way == BY_PREAD};
    struct data *data;
    visit.names_offset &= written_needs_kind_of_read(reader, &visit.family);
    visit.follows_fstat = way == BY_READ_OF_SAME_NUMBER && written_needs_kind_of_read(reader, &visit.family);
    assert_int_equal(written_read(machine, reader, &visit, offset, ENOUGH_BYTES, &data), ERR_OK);
    const uint64_t size = data_size(data);
    data_unref(data);
    world_take_outputs();
    return size;
}

static void fstat_at(struct descriptor *reader, uint64_t position)
{
    struct visit visit = {.family = world_actor_of(PARENT).family, .has_position = true};
    struct node_stat stat = {.size = NEW_BYTES};
    assert_int_equal(written_fstat(machine, reader, &visit, position, &stat), ERR_OK);
    assert_int_equal(stat.size, NEW_BYTES);
    world_take_outputs();
}

/* Returns a reader that has got all bytes of a replaced version. The process `other` has a second descriptor. */
static struct descriptor *reader_at_old_end(int32_t other)
{
    struct descriptor *reader = open_reader(0, PARENT);
    assert_int_equal(read_at(reader, 0, BY_READ), OLD_BYTES);
    world_replace_remotely(&world.files[0], "a longer one");
    open_reader(1, other);
    return reader;
}

static void another_threads_fstat_adds_no_tail(void **unused)
{
    (void)unused;
    struct descriptor *reader = reader_at_old_end(PARENT);
    fstat_at(reader, 0);
    assert_int_equal(read_at(reader, OLD_BYTES, BY_READ), OLD_BYTES);
}

static void nor_does_it_after_the_end_of_the_file(void **unused)
{
    (void)unused;
    struct descriptor *reader = reader_at_old_end(PARENT);
    assert_int_equal(read_at(reader, OLD_BYTES, BY_READ), OLD_BYTES);
    fstat_at(reader, 0);
    assert_int_equal(read_at(reader, OLD_BYTES, BY_READ), OLD_BYTES);
}

static void nor_does_it_from_the_end_of_the_new_version(void **unused)
{
    (void)unused;
    struct descriptor *reader = reader_at_old_end(PARENT);
    fstat_at(reader, NEW_BYTES);
    assert_int_equal(read_at(reader, OLD_BYTES, BY_READ), OLD_BYTES);
}

static void its_own_fstat_moves_a_follower_on(void **unused)
{
    (void)unused;
    struct descriptor *reader = reader_at_old_end(PARENT);
    fstat_at(reader, 0);
    fstat_at(reader, OLD_BYTES);
    fstat_at(reader, 0);
    assert_int_equal(read_at(reader, OLD_BYTES, BY_READ), NEW_BYTES);
}

static void a_pread_confirms_the_fstat(void **unused)
{
    (void)unused;
    struct descriptor *reader = reader_at_old_end(PARENT);
    fstat_at(reader, 0);
    assert_int_equal(read_at(reader, OLD_BYTES, BY_PREAD), NEW_BYTES);
}

static void so_does_a_read_under_the_same_number(void **unused)
{
    (void)unused;
    struct descriptor *reader = reader_at_old_end(PARENT);
    fstat_at(reader, 0);
    assert_int_equal(read_at(reader, OLD_BYTES, BY_READ_OF_SAME_NUMBER), NEW_BYTES);
}

static void a_seek_to_the_end_needs_no_confirmation(void **unused)
{
    (void)unused;
    struct descriptor *reader = reader_at_old_end(PARENT);
    const struct actor actor = world_actor_of(PARENT);
    assert_int_equal(written_end(machine, reader, &actor.family), NEW_BYTES);
    assert_int_equal(read_at(reader, OLD_BYTES, BY_READ), NEW_BYTES);
}

static void a_hidden_callers_fstat_needs_no_confirmation(void **unused)
{
    (void)unused;
    struct descriptor *reader = reader_at_old_end(PARENT);
    struct visit visit = {.family = world_actor_of(PARENT).family};
    assert_int_equal(written_fstat(machine, reader, &visit, 0, &(struct node_stat){.size = NEW_BYTES}), ERR_OK);
    assert_int_equal(read_at(reader, OLD_BYTES, BY_READ), NEW_BYTES);
}

static void the_only_reader_of_a_process_needs_no_confirmation(void **unused)
{
    (void)unused;
    struct descriptor *reader = reader_at_old_end(STRANGER);
    fstat_at(reader, 0);
    assert_int_equal(read_at(reader, OLD_BYTES, BY_READ), NEW_BYTES);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, world_begin, world_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(another_threads_fstat_adds_no_tail),
        CASE(nor_does_it_after_the_end_of_the_file),
        CASE(nor_does_it_from_the_end_of_the_new_version),
        CASE(its_own_fstat_moves_a_follower_on),
        CASE(a_pread_confirms_the_fstat),
        CASE(so_does_a_read_under_the_same_number),
        CASE(a_seek_to_the_end_needs_no_confirmation),
        CASE(a_hidden_callers_fstat_needs_no_confirmation),
        CASE(the_only_reader_of_a_process_needs_no_confirmation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
