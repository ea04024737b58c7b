import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.metrics.KafkaMetric;
import org.apache.kafka.common.metrics.MetricsReporter;
import org.apache.kafka.server.telemetry.ClientTelemetryExporter;
import org.apache.kafka.server.telemetry.ClientTelemetryExporterProvider;
import org.apache.kafka.server.telemetry.ClientTelemetryPayload;
import org.apache.kafka.shaded.io.opentelemetry.proto.metrics.v1.Metric;
import org.apache.kafka.shaded.io.opentelemetry.proto.metrics.v1.MetricsData;
import org.apache.kafka.shaded.io.opentelemetry.proto.metrics.v1.NumberDataPoint;

/**
 * A plugin of Kafka's broker for KIP-714. It decodes what clients push with OpenTelemetry's classes, and appends each
 * point as a line of JSON to the file that the setting stored.metrics.file names.
 */
public class StoredMetrics implements MetricsReporter, ClientTelemetryExporterProvider {
    private Path file;

    @Override
    public void configure(Map<String, ?> settings) {
        file = Path.of(settings.get("stored.metrics.file").toString());
    }

    @Override
    public ClientTelemetryExporter clientTelemetryExporter() {
        return (context, payload) -> {
            try {
                store(payload);
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        };
    }

    private synchronized void store(ClientTelemetryPayload payload) throws IOException {
        var lines = MetricsData.parseFrom(payload.data()).getResourceMetricsList().stream()
            .flatMap(resource -> resource.getScopeMetricsList().stream())
            .flatMap(scope -> scope.getMetricsList().stream())
            .flatMap(metric -> (metric.hasSum() ? metric.getSum().getDataPointsList() : metric.getGauge().getDataPointsList())
                .stream().map(point -> json(metric, point).put("instance", payload.clientInstanceId().toString()).toString()));
        Files.write(file, lines.toList(), StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }

    private static ObjectNode json(Metric metric, NumberDataPoint point) {
        var json = new ObjectMapper().createObjectNode()
            .put("name", metric.getName())
            .put("kind", metric.hasSum() ? metric.getSum().getAggregationTemporality().name() : metric.getDataCase().name())
            .put("is_monotonic", metric.getSum().getIsMonotonic())
            .put("start", point.getStartTimeUnixNano())
            .put("time", point.getTimeUnixNano())
            .put("value", point.getAsDouble());
        var labels = json.putObject("labels");
        point.getAttributesList().forEach(label -> labels.put(label.getKey(), label.getValue().getStringValue()));
        return json;
    }

    // The broker's own metrics are not stored.
    @Override
    public void init(List<KafkaMetric> metrics) {}

    @Override
    public void metricChange(KafkaMetric metric) {}

    @Override
    public void metricRemoval(KafkaMetric metric) {}

    @Override
    public void close() {}
}
