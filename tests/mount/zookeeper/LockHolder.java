// LockHolder SERVERS TIMEOUT_MS - does what lock_holder.py does, with the Java client and Curator's lock.
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

public class LockHolder {
    static void say(String word) {
        System.out.println(word + " " + System.currentTimeMillis() * 1000);
    }

    public static void main(String[] arguments) throws Exception {
        CuratorFramework client =
            CuratorFrameworkFactory.builder().connectString(arguments[0]).sessionTimeoutMs(Integer.parseInt(arguments[1]))
                .ensembleTracker(false).retryPolicy(new RetryForever(100)).build();
        client.getConnectionStateListenable().addListener((unused, state) -> {
            if (!state.isConnected())
                say("doubts");
        });
        client.start();
        new InterProcessMutex(client, "/lock").acquire();
        say("holds");
        while (true) {
            client.checkExists().inBackground().forPath("/lock");
            Thread.sleep(200);
        }
    }
}
