import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.iceberg.ContentFile;
import org.apache.iceberg.ManifestContent;
import org.apache.iceberg.ManifestFile;
import org.apache.iceberg.ManifestFiles;
import org.apache.iceberg.MetadataColumns;
import org.apache.iceberg.ReachableFileUtil;
import org.apache.iceberg.Snapshot;
import org.apache.iceberg.Table;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.expressions.ExpressionParser;
import org.apache.iceberg.io.CloseableIterable;
import org.apache.iceberg.util.ByteBuffers;

/** The rows and files of a table, in a form that Jackson can write. */
final class Reading {
    static List<Object> rows(Table table, JsonNode request) throws IOException {
        var scan = IcebergGenerics.read(table);
        if (request.hasNonNull("snapshot")) {
            scan.useSnapshot(request.get("snapshot").asLong());
        }
        if (request.hasNonNull("filter")) {
            scan.where(ExpressionParser.fromJson(request.get("filter").toString(), table.schema()));
        }
        if (request.path("lineage").asBoolean()) {
            scan.project(MetadataColumns.schemaWithRowLineage(table.schema()));
        }
        var rows = new ArrayList<Object>();
        try (var records = scan.build()) {
            records.forEach(record -> rows.add(plain(record)));
        }
        return rows;
    }

    /** A value that JSON lacks becomes an object with the name of its class in "$" and its content in "value". */
    private static Object plain(Object value) {
        return switch (value) {
            case null -> null;
            case String _, Boolean _, Integer _, Long _ -> value;
            case Float number -> plain(number.doubleValue());
            case byte[] bytes -> tagged("bytes", HexFormat.of().formatHex(bytes));
            case ByteBuffer bytes -> plain(ByteBuffers.toByteArray(bytes));
            case List<?> list -> list.stream().map(Reading::plain).toList();
            case Map<?, ?> map -> tagged("map", map.entrySet().stream()
                .map(entry -> Arrays.asList(plain(entry.getKey()), plain(entry.getValue()))).toList());
            case Record record -> fields(record);
            default -> tagged(value.getClass().getSimpleName(), value.toString());
        };
    }

    private static Map<String, Object> tagged(String kind, Object value) {
        return Map.of("$", kind, "value", value);
    }

    private static Map<String, Object> fields(Record record) {
        var fields = new HashMap<String, Object>();
        record.struct().fields().forEach(field -> fields.put(field.name(), plain(record.getField(field.name()))));
        return fields;
    }

    /** The manifests of the current snapshot, and their live files. */
    static List<Object> files(Table table) throws IOException {
        var files = new ArrayList<Object>();
        for (ManifestFile manifest : table.currentSnapshot().allManifests(table.io())) {
            files.add(Map.of("content", "MANIFEST", "format", "AVRO", "location", manifest.path(), "rows", 0));
            for (var file : entries(table, manifest)) {
                files.add(Map.of("content", file.content(), "format", file.format(), "location", file.location(),
                    "rows", file.recordCount()));
            }
        }
        return files;
    }

    /** The locations of all objects that the table's metadata or one of its snapshots needs. */
    static Set<String> reachable(Table table) throws IOException {
        var found = new HashSet<>(ReachableFileUtil.metadataFileLocations(table, false));
        for (Snapshot snapshot : table.snapshots()) {
            found.add(snapshot.manifestListLocation());
            for (ManifestFile manifest : snapshot.allManifests(table.io())) {
                if (found.add(manifest.path())) {
                    entries(table, manifest).forEach(file -> found.add(file.location()));
                }
            }
        }
        return found;
    }

    static List<ContentFile<?>> entries(Table table, ManifestFile manifest) throws IOException {
        var files = new ArrayList<ContentFile<?>>();
        try (CloseableIterable<? extends ContentFile<?>> reader = manifest.content() == ManifestContent.DATA
                ? ManifestFiles.read(manifest, table.io(), table.specs())
                : ManifestFiles.readDeleteManifest(manifest, table.io(), table.specs())) {
            reader.forEach(files::add);
        }
        return files;
    }
}
