// Writes the golden files of crates/connect/runtime with Kafka Connect's own classes:
//
//     java -cp 'JARS/*' Golden.java crates/connect/runtime/src/tests/data
//
// JARS has connect-runtime, connect-json, connect-transforms and Debezium's PostgreSQL connector, with their dependencies.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.runtime.*;
import org.apache.kafka.connect.runtime.isolation.Plugins;
import org.apache.kafka.connect.runtime.standalone.StandaloneConfig;
import org.apache.kafka.connect.storage.*;

public class Golden {
    static final ObjectMapper JSON = new ObjectMapper();
    static final String SOURCE = "connector.class=Numbers\nname=n\n";
    static final String SINK = "connector.class=Collect\nname=n\n";
    static final String ROUTER = "transforms=a\ntransforms.a.type=org.apache.kafka.connect.transforms.RegexRouter\n";
    static final String VALID_ROUTER = ROUTER + "transforms.a.regex=x\ntransforms.a.replacement=y\n";

    /** Of the first two, all rows are recorded; of the others, those with errors. */
    static final List<String> CONFIGS = List.of(
        SOURCE + VALID_ROUTER + "transforms.a.predicate=p\npredicates= p\npredicates.p.pattern=x\n"
            + "predicates.p.type=org.apache.kafka.connect.transforms.predicates.TopicNameMatches\nerrors.log.enable=TRUE",
        SINK + "topics=a , b\ntasks.max=02",
        "connector.class=Numbers",
        "connector.class=Numbers\nname=",
        "connector.class=Numbers\nname=a\u0001b",
        SOURCE + "tasks.max=0\nerrors.tolerance=some\nerrors.retry.timeout=x\nerrors.log.enable=1\nconfig.action.reload=x",
        SOURCE + "offsets.storage.topic=\ntransaction.boundary.interval.ms=-1",
        SOURCE + "key.converter=com.example.Missing",
        SOURCE + "transforms=a",
        SOURCE + "transforms=a\ntransforms.a.type=com.example.Missing",
        SOURCE + ROUTER + "transforms.a.regex=x",
        SOURCE + VALID_ROUTER + "transforms.a.negate=true",
        SINK,
        SINK + "topics=a\ntopics.regex=a",
        SINK + "topics=a,b\nerrors.deadletterqueue.topic.name=b",
        SINK + "topics.regex=a.\nerrors.deadletterqueue.topic.name=ab");

    public static void main(String[] arguments) throws Exception {
        Path folder = Path.of(arguments[0]);
        Map<String, Object> partition = new LinkedHashMap<>(), offset = new LinkedHashMap<>();
        partition.put("z", "a\"\\/\b\t\n\f\r\u001f\u007f\u00fc\u2028\ud83d\ude00");
        partition.put("a", -3);
        offset.put("long", Long.MAX_VALUE);
        offset.put("double", 1e21);
        offset.put("float", 0.1f);
        offset.put("nan", Double.NaN);
        offset.put("flag", true);
        offset.put("null", null);
        offset.put("bytes", new byte[] {-5, -1});
        store(folder.resolve("offsets.bin"), Map.of(partition, offset));
        Map<Map<String, Object>, Map<String, Object>> many = new HashMap<>();
        for (int index = 0; index < 22; index++) many.put(Map.of("p", index), index < 2 ? null : Map.of("n", index));
        store(folder.resolve("many-offsets.bin"), many);

        Plugins plugins = new Plugins(Map.of("plugin.discovery", "service_load"));
        List<String> lines = new ArrayList<>();
        for (String config : CONFIGS) lines.add(validate(plugins, config, lines.size() < 2).toString());
        Files.write(folder.resolve("validation.jsonl"), lines);
    }

    static void store(Path file, Map<Map<String, Object>, Map<String, Object>> offsets) throws Exception {
        Files.deleteIfExists(file);
        JsonConverter converter = new JsonConverter();
        converter.configure(Map.of("schemas.enable", "false"), true);
        FileOffsetBackingStore store = new FileOffsetBackingStore(converter);
        store.configure(new StandaloneConfig(Map.of(
            "bootstrap.servers", "broker.invalid:9092", "offset.storage.file.filename", file.toString(),
            "key.converter", JsonConverter.class.getName(), "value.converter", JsonConverter.class.getName())));
        store.start();
        OffsetStorageWriter writer = new OffsetStorageWriter(store, "n\u00e4me", converter, converter);
        offsets.forEach(writer::offset);
        writer.beginFlush();
        writer.doFlush((error, result) -> { }).get();
        store.stop();
    }

    static JsonNode validate(Plugins plugins, String config, boolean recordsAll) {
        Map<String, String> properties = new HashMap<>();
        for (String line : config.split("\n")) properties.put(line.split("=", 2)[0], line.split("=", 2)[1]);
        // The common settings need some class that Java knows.
        boolean isSink = properties.put("connector.class", "io.debezium.connector.postgresql.PostgresConnector").equals("Collect");
        ConfigDef base = isSink ? SinkConnectorConfig.configDef() : SourceConnectorConfig.configDef();
        ConfigDef definitions = ConnectorConfig.enrich(plugins, base, properties, false);
        Map<String, ConfigValue> values = definitions.validateAll(properties);
        if (isSink) SinkConnectorConfig.validate(properties, values);
        ObjectNode result = JSON.valueToTree(AbstractHerder.generateResult(
            "", definitions.configKeys(), new ArrayList<>(values.values()), definitions.groups()));
        ArrayNode rows = JSON.createArrayNode();
        for (JsonNode row : result.get("configs")) {
            ObjectNode definition = (ObjectNode) row.get("definition"), value = (ObjectNode) row.get("value");
            definition.remove("documentation");
            value.remove("recommended_values");
            // These depend on the installed classes.
            if (value.get("name").asText().matches("connector.class|.*converter|.*plugin.version")) {
                definition.remove("default_value");
                value.remove(List.of("value", "visible"));
            }
            if (recordsAll) rows.add(row);
            else if (!value.get("errors").isEmpty()) rows.addObject().set("value", value);
        }
        result.remove("name");
        result.set("configs", rows);
        return result.put("config", config);
    }
}
