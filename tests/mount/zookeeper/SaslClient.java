// A client for zookeeper_kerberos.sh. It prints the result of SASL and its ids, and reads or creates a znode that only it may
// use. With a third argument it then waits for a second authentication, as after the loss of its replica, and reads again.
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.*;
import org.apache.zookeeper.Watcher.Event.KeeperState;

public class SaslClient {
    static final LinkedBlockingQueue<KeeperState> verdicts = new LinkedBlockingQueue<>();

    static boolean isAuthenticated() throws InterruptedException {
        KeeperState verdict = verdicts.poll(60, TimeUnit.SECONDS);
        System.out.println(verdict);
        return verdict == KeeperState.SaslAuthenticated;
    }

    static void use(ZooKeeper client, String path) throws InterruptedException {
        try {
            if (client.exists(path, false) == null)
                client.create(path, "secret".getBytes(), ZooDefs.Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT);
            System.out.println(new String(client.getData(path, true, null)));
        } catch (KeeperException error) {
            System.out.println(error.code());
        }
    }

    public static void main(String[] arguments) throws Exception {
        ZooKeeper client = new ZooKeeper(arguments[0], 60000, event -> {
            if (event.getState() == KeeperState.SaslAuthenticated || event.getState() == KeeperState.AuthFailed)
                verdicts.add(event.getState());
        });
        if (isAuthenticated()) {
            client.whoAmI().stream().filter(id -> id.getAuthScheme().equals("sasl")).forEach(id -> System.out.println(id.getUser()));
            use(client, arguments[1]);
            if (arguments.length > 2 && isAuthenticated())
                use(client, arguments[1]);
        }
        System.exit(0);
    }
}
