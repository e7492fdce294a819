// Recipes SERVERS - four clients use Curator's recipes at once. Prints "right" or "wrong" and a name for each.
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.barriers.*;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.framework.recipes.leader.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.*;
import org.apache.curator.framework.recipes.queue.*;
import org.apache.curator.framework.recipes.shared.*;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.CreateMode;

public class Recipes {
    static final int CLIENTS = 4, ROUNDS = 200, PATIENCE_S = 60;
    static final List<CuratorFramework> clients = new ArrayList<>();

    interface Work {
        void run(CuratorFramework client) throws Exception;
    }

    // Runs the work in a thread for each client, and throws what any of them threw.
    static void onAll(Work work) throws Exception {
        ExecutorService threads = Executors.newCachedThreadPool();
        List<Future<?>> ends = new ArrayList<>();
        for (CuratorFramework client : clients)
            ends.add(threads.submit(() -> {
                work.run(client);
                return null;
            }));
        for (Future<?> end : ends)
            end.get(5 * PATIENCE_S, TimeUnit.SECONDS);
    }

    static boolean eventually(Callable<Boolean> holds) throws Exception {
        for (int i = 0; i < 100 * PATIENCE_S && !holds.call(); i++)
            Thread.sleep(10);
        return holds.call();
    }

    // How many were inside at once, at most.
    static class Room {
        final AtomicInteger inside = new AtomicInteger(), most = new AtomicInteger();

        void visit(CuratorFramework client) throws Exception {
            most.accumulateAndGet(inside.incrementAndGet(), Math::max);
            client.checkExists().forPath("/");
            inside.decrementAndGet();
        }
    }

    static boolean excludes(java.util.function.Function<CuratorFramework, InterProcessLock> make) throws Exception {
        Room room = new Room();
        onAll(client -> {
            InterProcessLock lock = make.apply(client);
            for (int i = 0; i < ROUNDS; i++) {
                lock.acquire();
                room.visit(client);
                lock.release();
            }
        });
        return room.most.get() == 1;
    }

    static boolean semaphore() throws Exception {
        Room room = new Room();
        onAll(client -> {
            InterProcessSemaphoreV2 semaphore = new InterProcessSemaphoreV2(client, "/semaphore", 2);
            for (int i = 0; i < ROUNDS; i++)
                try (Lease lease = semaphore.acquire()) {
                    room.visit(client);
                }
        });
        return room.most.get() <= 2;
    }

    static boolean count() throws Exception {
        onAll(client -> {
            SharedCount count = new SharedCount(client, "/count", 0);
            count.start();
            for (int done = 0; done < ROUNDS;) {
                VersionedValue<Integer> seen = count.getVersionedValue();
                done += count.trySetCount(seen, seen.getValue() + 1) ? 1 : 0;
            }
        });
        return java.nio.ByteBuffer.wrap(latest("/count")).getInt() == CLIENTS * ROUNDS;
    }

    static byte[] latest(String path) throws Exception {
        clients.get(0).sync().forPath(path);
        return clients.get(0).getData().forPath(path);
    }

    static boolean latch() throws Exception {
        Room room = new Room();
        onAll(client -> {
            try (LeaderLatch latch = new LeaderLatch(client, "/latch")) {
                latch.start();
                latch.await();
                room.visit(client);
            }
        });
        return room.most.get() == 1;
    }

    static boolean barrier() throws Exception {
        AtomicInteger come = new AtomicInteger(), early = new AtomicInteger();
        onAll(client -> {
            DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(client, "/barrier", CLIENTS);
            come.incrementAndGet();
            barrier.enter();
            early.addAndGet(come.get() < CLIENTS ? 1 : 0);
            barrier.leave();
        });
        return early.get() == 0;
    }

    static boolean queue() throws Exception {
        Set<String> taken = ConcurrentHashMap.newKeySet();
        SimpleDistributedQueue producer = new SimpleDistributedQueue(clients.get(0), "/queue");
        for (int i = 0; i < CLIENTS * ROUNDS; i++)
            producer.offer(("job " + i).getBytes());
        onAll(client -> {
            SimpleDistributedQueue consumer = new SimpleDistributedQueue(client, "/queue");
            for (int i = 0; i < ROUNDS; i++)
                taken.add(new String(consumer.take()));
        });
        return taken.size() == CLIENTS * ROUNDS;
    }

    static boolean cache() throws Exception {
        CuratorCache cache = CuratorCache.build(clients.get(1), "/cache");
        cache.start();
        for (int i = 0; i < ROUNDS; i++)
            clients.get(0).create().creatingParentsIfNeeded().forPath("/cache/a/" + i);
        clients.get(0).setData().forPath("/cache/a/0", "new".getBytes());
        clients.get(0).delete().forPath("/cache/a/1");
        return eventually(() -> cache.size() == ROUNDS + 1 && cache.get("/cache/a/1").isEmpty() &&
                                new String(cache.get("/cache/a/0").get().getData()).equals("new"));
    }

    static boolean persistentNode() throws Exception {
        PersistentNode node = new PersistentNode(clients.get(0), CreateMode.EPHEMERAL, false, "/members/a", new byte[1]);
        node.start();
        Callable<Boolean> there = () -> clients.get(1).checkExists().forPath("/members/a") != null;
        if (!eventually(there))
            return false;
        clients.get(1).delete().forPath("/members/a");
        return eventually(there);
    }

    static void tell(String name, boolean right) {
        System.out.println((right ? "right " : "wrong ") + name);
    }

    // The locks come first: the leaders die while they are at work, and Curator repeats their requests safely.
    public static void main(String[] arguments) {
        try {
            for (int i = 0; i < CLIENTS; i++) {
                clients.add(CuratorFrameworkFactory.newClient(arguments[0], new RetryForever(100)));
                clients.get(i).start();
            }
            tell("a mutex has one holder", excludes(client -> new InterProcessMutex(client, "/mutex")));
            tell("so has a write lock", excludes(client -> new InterProcessReadWriteLock(client, "/rw").writeLock()));
            tell("a semaphore of two has no more", semaphore());
            tell("a shared count loses no increment", count());
            tell("each leads in turn, alone", latch());
            tell("nobody passes a barrier before all have come", barrier());
            tell("each job of a queue is taken once", queue());
            tell("a cache follows a subtree", cache());
            tell("a persistent node comes back", persistentNode());
            System.exit(0);
        } catch (Exception failure) {
            failure.printStackTrace();
            System.exit(1);
        }
    }
}
