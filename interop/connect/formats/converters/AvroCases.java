import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.avro.LogicalTypes;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

/** Random schemas and data that Apache Avro writes. A case lists the scalars of its data in their order. */
final class AvroCases {
    private final Generator random;
    private final List<Schema> named = new ArrayList<>();
    private final List<Object> scalars = new ArrayList<>();
    private int names;

    private AvroCases(Generator random) {
        this.random = random;
    }

    static Map<String, Object> next(Generator random) throws IOException {
        AvroCases cases = new AvroCases(random);
        Schema schema = cases.record(3);
        Object datum = cases.datum(schema);
        Map<String, Object> line = new LinkedHashMap<>();
        line.put("avro", schema.toString());
        line.put("scalars", cases.scalars);
        line.put("bytes", written(schema, datum, false));
        line.put("blocks", written(schema, datum, true));
        return line;
    }

    /** In blocks, arrays and maps have negative counts and their sizes. */
    static String written(Schema schema, Object datum, boolean isInBlocks) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        EncoderFactory factory = new EncoderFactory().configureBlockSize(64);
        Encoder encoder = isInBlocks ? factory.blockingBinaryEncoder(out, null) : factory.binaryEncoder(out, null);
        new GenericDatumWriter<>(schema).write(datum, encoder);
        encoder.flush();
        return Notation.bytes(out.toByteArray());
    }

    private Schema schema(int depth) {
        if (depth == 0 || !random.oneIn(3)) return branch(depth);
        // Connect's schema does not keep the place of null.
        Map<String, Schema> branches = new LinkedHashMap<>();
        if (!random.oneIn(4)) branches.put("null", Schema.create(Schema.Type.NULL));
        for (int left = 1 + random.below(3); left > 0; left--) {
            Schema branch = branch(depth - 1);
            branches.put(branch.getFullName(), branch);
        }
        return Schema.createUnion(new ArrayList<>(branches.values()));
    }

    private Schema branch(int depth) {
        if (!named.isEmpty() && random.oneIn(12)) return named.get(random.below(named.size()));
        return switch (random.below(depth > 0 ? 12 : 8)) {
            case 0 -> define(Schema.createEnum("E" + names++, null, space(), List.of("A", "B", "C")));
            case 1 -> define(Schema.createFixed("F" + names++, null, space(), random.below(5)));
            case 2 -> random.pick(
                LogicalTypes.date().addToSchema(Schema.create(Schema.Type.INT)),
                LogicalTypes.timestampMillis().addToSchema(Schema.create(Schema.Type.LONG)),
                LogicalTypes.timestampMicros().addToSchema(Schema.create(Schema.Type.LONG)),
                LogicalTypes.decimal(30, 2).addToSchema(Schema.create(Schema.Type.BYTES)));
            case 8 -> Schema.createArray(schema(depth - 1));
            case 9 -> Schema.createMap(schema(depth - 1));
            case 10, 11 -> record(depth - 1);
            default -> Schema.create(Schema.Type.valueOf(random.pick("INT", "LONG", "FLOAT", "DOUBLE", "BOOLEAN", "STRING", "BYTES")));
        };
    }

    private Schema record(int depth) {
        List<Schema.Field> fields = new ArrayList<>();
        for (int index = 0, count = 1 + random.below(3); index < count; index++) fields.add(new Schema.Field("f" + index, schema(depth)));
        return define(Schema.createRecord("R" + names++, null, space(), false, fields));
    }

    private String space() {
        return random.pick("a", "a", "a.b");
    }

    private Schema define(Schema schema) {
        named.add(schema);
        return schema;
    }

    private Object datum(Schema schema) {
        switch (schema.getType()) {
            case UNION:
                return datum(schema.getTypes().get(random.below(schema.getTypes().size())));
            case RECORD:
                GenericData.Record record = new GenericData.Record(schema);
                for (Schema.Field field : schema.getFields()) record.put(field.pos(), datum(field.schema()));
                return record;
            case ARRAY:
                List<Object> list = new ArrayList<>();
                for (int left = random.below(4); left > 0; left--) list.add(datum(schema.getElementType()));
                return list;
            case MAP:
                Map<String, Object> map = new HashMap<>();
                for (int left = random.below(4); left > 0; left--) map.put(random.text(), null);
                map.replaceAll((key, unset) -> {
                    scalars.add(Notation.value(null, key));
                    return datum(schema.getValueType());
                });
                return map;
            default:
                Object scalar = scalar(schema);
                if (scalar != null) scalars.add(Notation.value(null, scalar));
                if (schema.getType() == Schema.Type.ENUM) return new GenericData.EnumSymbol(schema, scalar);
                if (schema.getType() == Schema.Type.FIXED) return new GenericData.Fixed(schema, (byte[]) scalar);
                return scalar instanceof byte[] bytes ? ByteBuffer.wrap(bytes) : scalar;
        }
    }

    private Object scalar(Schema schema) {
        return switch (schema.getType()) {
            case INT -> (Object) (int) random.integer();
            case LONG -> (Object) random.integer();
            case FLOAT -> (Object) random.float32();
            case DOUBLE -> (Object) random.float64();
            case BOOLEAN -> random.oneIn(2);
            case STRING -> random.text();
            case ENUM -> random.pick("A", "B", "C");
            case FIXED -> random.bytes(schema.getFixedSize());
            case BYTES -> schema.getLogicalType() == null ? random.bytes(random.below(5)) : java.math.BigInteger.valueOf(random.integer()).toByteArray();
            default -> null;
        };
    }
}
