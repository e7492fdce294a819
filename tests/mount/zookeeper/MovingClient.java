// The client of zookeeper_migration.sh. It has one list of servers for its whole life, and opens a new session when it has lost
// one, as applications do. It reads one command a line, and prints one line for each.
import java.io.*;
import java.util.*;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.*;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.data.Stat;

public class MovingClient {
    static final String URL = "dubbo%3A%2F%2F" + "u".repeat(5000), ITEM = "/app/queue/" + "q".repeat(300);
    static String servers;
    static ZooKeeper client;

    static byte[] large(int version) {
        byte[] value = new byte[10_000_000];
        new Random(version).nextBytes(value);
        return value;
    }

    static void connect() throws Exception {
        Semaphore authenticated = new Semaphore(0);
        client = new ZooKeeper(servers, 30000, event -> {
            if (event.getState() == KeeperState.SaslAuthenticated)
                authenticated.release();
        });
        if (!authenticated.tryAcquire(100, TimeUnit.SECONDS))
            throw new IOException("not authenticated");
    }

    static String create(String path, byte[] value, CreateMode mode) throws Exception {
        return client.create(path, value, ZooDefs.Ids.CREATOR_ALL_ACL, mode);
    }

    static String fill() throws Exception {
        for (String path : List.of("/app", "/app/providers", "/app/queue", "/app/providers/" + URL))
            create(path, null, CreateMode.PERSISTENT);
        create("/app/large", large(0), CreateMode.PERSISTENT);
        return "filled";
    }

    // Checks what is stored, and then changes it. It prints the large znode's version, the queue's number and the ACL.
    static String work() throws Exception {
        Stat stat = new Stat();
        if (!Arrays.equals(client.getData("/app/large", false, stat), large(stat.getVersion())))
            return "the large value differs";
        if (!client.getChildren("/app/providers", false).equals(List.of(URL)))
            return "the long name differs";
        int version = client.setData("/app/large", large(stat.getVersion() + 1), stat.getVersion()).getVersion();
        String number = create(ITEM, null, CreateMode.PERSISTENT_SEQUENTIAL).substring(ITEM.length());
        org.apache.zookeeper.data.Id id = client.getACL("/app/providers/" + URL, null).get(0).getId();
        return version + " " + number + " " + id.getScheme() + ":" + id.getId();
    }

    // Waits until a read gets through, with a new session if the old one has expired.
    static void await() throws Exception {
        for (;;) {
            try {
                client.exists("/", false);
                return;
            } catch (KeeperException.SessionExpiredException expired) {
                connect();
            } catch (KeeperException.ConnectionLossException lost) {
                continue; // The library tries the next server.
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        servers = arguments[0];
        connect();
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        for (String command; (command = commands.readLine()) != null;) {
            try {
                await();
                System.out.println(command.equals("fill") ? fill() : work());
            } catch (KeeperException error) {
                System.out.println(error.code());
            }
        }
        System.exit(0);
    }
}
