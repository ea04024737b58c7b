//! Properties of random schemas and data.

use klamm_base::rng::{Rng, SeededRng};

use super::avro;

/// There are few choices, so that two schemas are often compatible.
fn random_type(rng: &mut SeededRng, path: &str) -> String {
    let inner = |rng: &mut SeededRng, step: &str| random_type(rng, &format!("{path}{step}"));
    let optional = |rng: &mut SeededRng, text: &'static str| if rng.below(2) == 0 { text } else { "" };
    match rng.below(if path.len() < 4 { 9 } else { 5 }) {
        0 => "'int'".into(),
        1 => ["'long'", "'double'"][rng.below(2) as usize].into(),
        2 => ["'string'", "'bytes'"][rng.below(2) as usize].into(),
        3 => "['null','double','string']".into(),
        4 => {
            let (symbol, default) = (optional(rng, "'B',"), optional(rng, ",'default':'A'"));
            format!("{{'type':'enum','name':'E{path}','symbols':[{symbol}'A']{default}}}")
        }
        5 => format!("{{'type':'array','items':{}}}", inner(rng, "i")),
        6 => format!("['null',{{'type':'map','values':{}}}]", inner(rng, "v")),
        _ => {
            let other = optional(rng, "{'name':'o','type':['null','int'],'default':1},");
            format!(
                "{{'type':'record','name':'R{path}','fields':[{other}{{'name':'a','type':{}}}]}}",
                inner(rng, "a")
            )
        }
    }
}

#[test]
fn compatible_readers_read_everything_that_the_writer_decodes_randomized() {
    let mut resolved = 0;
    for seed in klamm_testing::random::seeds(0..3000) {
        let mut rng = SeededRng::new(seed);
        let (writer, reader) = (avro(&random_type(&mut rng, "_")), avro(&random_type(&mut rng, "_")));
        assert_eq!(avro(writer.canonical()).canonical(), writer.canonical());
        assert_eq!(writer.incompatibilities(&writer), []);
        let is_compatible = reader.incompatibilities(&writer).is_empty();
        for _ in 0..5 {
            let bytes: Vec<u8> =
                (0..24).map(|_| [0, 0, 0, 2, 2, 4, 1, 0xff][rng.below(8) as usize]).collect();
            let Ok(text) = writer.decode(&bytes) else { continue };
            let encoded = writer.encode(&text).unwrap();
            assert_eq!(writer.encode(&writer.decode(&encoded).unwrap()).unwrap(), encoded, "{text}");
            if is_compatible {
                reader.decode(&writer.resolve_avro(&reader, &encoded).unwrap()).unwrap();
                resolved += 1;
            }
        }
    }
    assert!(resolved > 1000, "{resolved}");
}
