// Client SERVERS - obeys the commands of clients.py with ZooKeeper's Java library.
import java.util.*;
import org.apache.zookeeper.*;
import org.apache.zookeeper.KeeperException.Code;

public class Client {
    static String describe(WatchedEvent event) {
        if (event.getPath() != null)
            return "event " + event.getPath();
        return switch (event.getState()) {
            case SyncConnected -> "connected";
            case Expired -> "expired";
            default -> "disconnected";
        };
    }

    static void answer(String index, int code, Code expected) {
        System.out.println(index + (code == expected.intValue() ? " ok" : " failed"));
    }

    public static void main(String[] arguments) throws Exception {
        Map<String, ZooKeeper> sessions = new HashMap<>();
        for (Scanner input = new Scanner(System.in); input.hasNext();) {
            String index = input.next(), command = input.next(), argument = input.next();
            if (command.equals("open"))
                sessions.put(index, new ZooKeeper(arguments[0], Integer.parseInt(argument),
                    event -> System.out.println(index + " " + describe(event))));
            else if (command.equals("watch"))
                sessions.get(index).exists(argument, true, (code, path, context, stat) -> answer(index, code, Code.NONODE), null);
            else
                sessions.get(index).create(argument, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT,
                    (code, path, context, name) -> answer(index, code, Code.OK), null);
        }
    }
}
