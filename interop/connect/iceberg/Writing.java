import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.Map;
import java.util.TreeSet;
import org.apache.iceberg.DataFile;
import org.apache.iceberg.DeleteFile;
import org.apache.iceberg.ManifestFile;
import org.apache.iceberg.PartitionKey;
import org.apache.iceberg.Schema;
import org.apache.iceberg.Snapshot;
import org.apache.iceberg.Table;
import org.apache.iceberg.data.GenericFileWriterFactory;
import org.apache.iceberg.data.GenericRecord;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.InternalRecordWrapper;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.io.FanoutDataWriter;
import org.apache.iceberg.io.OutputFileFactory;

/** What another engine does to a table. Each method returns the id of the table's snapshot afterwards. */
final class Writing {
    private static final long FILE_BYTES = 1 << 27;

    /** Replaces all files with one per partition. Row ids are not kept. */
    static long rewrite(Table table) throws IOException {
        Snapshot base = table.currentSnapshot();
        var rewrite = table.newRewrite().validateFromSnapshot(base.snapshotId());
        for (ManifestFile manifest : base.allManifests(table.io())) {
            for (var file : Reading.entries(table, manifest)) {
                if (file instanceof DeleteFile deletes) {
                    rewrite.deleteFile(deletes);
                } else {
                    rewrite.deleteFile((DataFile) file);
                }
            }
        }
        copyRows(table, base).forEach(rewrite::addFile);
        rewrite.commit();
        return table.currentSnapshot().snapshotId();
    }

    private static Iterable<DataFile> copyRows(Table table, Snapshot base) throws IOException {
        var writer = new FanoutDataWriter<Record>(
            new GenericFileWriterFactory.Builder(table).build(), names(table), table.io(), FILE_BYTES);
        var partition = new PartitionKey(table.spec(), table.schema());
        var wrapper = new InternalRecordWrapper(table.schema().asStruct());
        try (writer; var rows = IcebergGenerics.read(table).useSnapshot(base.snapshotId()).build()) {
            for (Record row : rows) {
                partition.partition(wrapper.wrap(row));
                writer.write(row, table.spec(), partition);
            }
        }
        return writer.result().dataFiles();
    }

    /** Deletes the rows with these numbers in a column of the type long, with one file in each partition that has any. */
    static long deleteByEquality(Table table, String column, JsonNode values) throws IOException {
        Schema key = table.schema().select(column);
        var writers = new GenericFileWriterFactory.Builder(table).equalityDeleteRowSchema(key)
            .equalityFieldIds(new int[] {key.findField(column).fieldId()}).build();
        var delta = table.newRowDelta();
        var partitions = new TreeSet<String>();
        try (var tasks = table.newScan().planFiles()) {
            for (var task : tasks) {
                if (partitions.add(task.spec().partitionToPath(task.partition()))) {
                    var file = names(table).newOutputFile();
                    var writer = writers.newEqualityDeleteWriter(file, task.spec(), task.partition());
                    try (writer) {
                        values.forEach(value -> writer.write(GenericRecord.create(key).copy(Map.of(column, value.asLong()))));
                    }
                    delta.addDeletes(writer.toDeleteFile());
                }
            }
        }
        delta.commit();
        return table.currentSnapshot().snapshotId();
    }

    static long tag(Table table, String name) {
        long snapshot = table.currentSnapshot().snapshotId();
        table.manageSnapshots().createTag(name, snapshot).commit();
        return snapshot;
    }

    private static OutputFileFactory names(Table table) {
        return OutputFileFactory.builderFor(table, 0, 0).suffix("outside").build();
    }
}
