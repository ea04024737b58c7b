import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.FileReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.KeyValueStore;

/**
 * Sums the sales of each shop until its input ends: {@code Totals PROPERTIES REGISTRY_URL AUTHORIZATION}.
 * Each result is "number sum", with the number of the sale that was added, so that the suite sees how often a sale counts.
 */
public class Totals {
    static final Map<Integer, List<String>> FIELDS = new ConcurrentHashMap<>();
    static String registry;
    static String authorization;

    public static void main(String[] arguments) throws IOException {
        var settings = new Properties();
        settings.load(new FileReader(arguments[0]));
        registry = arguments[1];
        authorization = arguments[2];
        var builder = new StreamsBuilder();
        builder.stream("sales", Consumed.with(Serdes.ByteArray(), Serdes.ByteArray()))
            .mapValues(Totals::decode)
            .map((key, sale) -> KeyValue.pair(sale.get("shop").toString(), sale.get("number") + " " + sale.get("amount")))
            .groupByKey(Grouped.with("shops", Serdes.String(), Serdes.String()))
            .reduce(Totals::add, Materialized.<String, String, KeyValueStore<Bytes, byte[]>>as("sums").withCachingDisabled())
            .toStream()
            .to("totals");
        var streams = new KafkaStreams(builder.build(), settings);
        streams.setStateListener((state, previous) -> {
            if (state == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
        });
        streams.start();
        System.in.readAllBytes();
        streams.close();
    }

    static String add(String total, String sale) {
        String[] words = sale.split(" ");
        return words[0] + " " + (Long.parseLong(total.split(" ")[1]) + Long.parseLong(words[1]));
    }

    /** Decodes an Avro record whose fields are longs that are not negative. */
    static Map<String, Long> decode(byte[] value) {
        var bytes = ByteBuffer.wrap(value, 1, value.length - 1);
        var sale = new HashMap<String, Long>();
        for (String field : FIELDS.computeIfAbsent(bytes.getInt(), Totals::fields)) {
            long zigzag = 0;
            for (int shift = 0, next = -1; next < 0; shift += 7) {
                next = bytes.get();
                zigzag |= (next & 0x7FL) << shift;
            }
            sale.put(field, zigzag >>> 1);
        }
        return sale;
    }

    static List<String> fields(int schemaId) {
        try {
            var request = URI.create(registry + "/schemas/ids/" + schemaId).toURL().openConnection();
            request.setRequestProperty("Authorization", authorization);
            request.setRequestProperty("Accept", "application/json");
            var json = new ObjectMapper();
            return json.readTree(json.readTree(request.getInputStream()).get("schema").asText()).get("fields").findValuesAsText("name");
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
