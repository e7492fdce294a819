// Starts a Solr node with the home directory and the port of the arguments. Maven Central does not have Solr's start script.
import org.apache.solr.embedded.JettyConfig;
import org.apache.solr.embedded.JettySolrRunner;

public class Node {
    public static void main(String[] arguments) throws Exception {
        new JettySolrRunner(arguments[0], JettyConfig.builder().setPort(Integer.parseInt(arguments[1])).build()).start();
        System.out.println("the node serves");
        Thread.currentThread().join();
    }
}
