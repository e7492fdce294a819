// The job of zookeeper_flink.sh. It counts and adds the numbers from 1 to 1,000,000 in Flink's state, and writes the count and the
// sum to the file of the first argument. A number that is lost or repeated makes that result wrong. The job is slow until the file
// of the second argument exists, so that the test decides when the job ends.
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;

public class FlinkSum {
    static final long LAST = 1_000_000;

    public static void main(String[] arguments) throws Exception {
        String result = arguments[0], hurry = arguments[1];
        var flink = StreamExecutionEnvironment.getExecutionEnvironment();
        flink.fromSequence(1, LAST)
            .map(n -> {
                if (!Files.exists(Path.of(hurry))) Thread.sleep(10);
                return Tuple2.of(1L, n);
            })
            .returns(Types.TUPLE(Types.LONG, Types.LONG))
            .keyBy(pair -> 0, Types.INT)
            .reduce((total, next) -> {
                var sum = Tuple2.of(total.f0 + next.f0, total.f1 + next.f1);
                if (next.f1 == LAST) Files.writeString(Path.of(result), sum.f0 + " " + sum.f1);
                return sum;
            })
            .sinkTo(new DiscardingSink<>());
        flink.execute("sum");
    }
}
