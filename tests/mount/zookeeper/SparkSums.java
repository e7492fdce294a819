// The application of zookeeper_spark.sh. It adds the numbers from 1 to 10,000 again and again, with a shuffle, and appends each sum
// to the file of the first argument. It ends when the file of the second argument exists.
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.LongStream;
import org.apache.spark.api.java.JavaSparkContext;
import scala.Tuple2;

public class SparkSums {
    public static void main(String[] arguments) throws Exception {
        List<Long> numbers = LongStream.rangeClosed(1, 10_000).boxed().toList();
        try (var spark = new JavaSparkContext(); var sums = new PrintStream(new FileOutputStream(arguments[0], true))) {
            while (!Files.exists(Path.of(arguments[1]))) {
                var byLastDigit = spark.parallelize(numbers, 2).mapToPair(n -> new Tuple2<>(n % 10, n)).reduceByKey(Long::sum);
                sums.println(byLastDigit.values().reduce(Long::sum));
                Thread.sleep(500); // The servers need the processors too.
            }
        }
    }
}
