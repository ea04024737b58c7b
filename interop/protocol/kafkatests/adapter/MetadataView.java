package adapter;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.MetadataRecordSerde;

/**
 * What one node knows about the cluster: its copy of the metadata log, read with Kafka's classes up to the offset
 * that it reports as applied. Unlike the Admin API, this needs no login and sends no request that a test could notice.
 */
final class MetadataView {
    private final Node node;
    private MetadataImage image = MetadataImage.EMPTY;

    MetadataView(Node node) {
        this.node = node;
    }

    File folder() {
        return new File(node.config.metadataLogDir(), "__cluster_metadata-0");
    }

    long appliedOffset() {
        return node.metric("kafka_server_broker_metadata_metrics_last_applied_record_offset").orElse(-1);
    }

    synchronized MetadataImage image() {
        List<RecordBatch> batches = batches(folder());
        batches.removeIf(batch -> batch.lastOffset() <= image.offset());
        if (batches.isEmpty()) return image;
        if (batches.get(0).baseOffset() > image.offset() + 1) {
            throw new CannotRun(node.run, "adapter: does not read snapshots of the metadata");
        }
        long applied = appliedOffset();
        MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
        RecordBatch last = null;
        for (RecordBatch batch : batches) {
            if (batch.lastOffset() > applied) break;
            last = batch;
            if (batch.isControlBatch()) continue;
            for (var record : batch) {
                var message = MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(record.value()), record.valueSize());
                if (!message.message().getClass().getSimpleName().endsWith("TransactionRecord")) {
                    delta.replay(message.message());
                }
            }
        }
        if (last != null) {
            image = delta.apply(
                new MetadataProvenance(last.lastOffset(), last.partitionLeaderEpoch(), last.maxTimestamp(), true));
        }
        return image;
    }

    long endOffset() {
        List<RecordBatch> batches = batches(folder());
        return batches.isEmpty() ? 0 : batches.get(batches.size() - 1).nextOffset();
    }

    private static List<RecordBatch> batches(File folder) {
        List<RecordBatch> batches = new ArrayList<>();
        File[] segments = folder.listFiles((parent, name) -> name.endsWith(".log"));
        if (segments == null) return batches;
        Arrays.sort(segments);
        try {
            for (File segment : segments) {
                var records = MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(segment.toPath())));
                records.batches().forEach(batches::add);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return batches;
    }
}
