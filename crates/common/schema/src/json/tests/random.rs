//! Verdicts on random schemas, checked with documents.

use klamm_base::rng::{Rng, SeededRng};

use super::{json, parse};

/// X stands for a subschema. None of the exceptions occurs.
const KEYWORDS: [&str; 18] = [
    "'type':'integer'",
    "'type':['number','null']",
    "'type':'object'",
    "'type':'array'",
    "'enum':[1,'a',null]",
    "'maximum':1",
    "'exclusiveMaximum':1",
    "'pattern':'^a'",
    "'required':['a']",
    "'additionalProperties':false",
    "'properties':{'a':X}",
    "'patternProperties':{'^b':X}",
    "'additionalProperties':X",
    "'items':X",
    "'items':[X],'additionalItems':false",
    "'anyOf':[X,X]",
    "'allOf':[X,X]",
    "'not':X",
];
const SCALARS: [&str; 7] = ["null", "0", "1", "1.5", "2", "'a'", "'b'"];

fn random_schema(rng: &mut SeededRng, depth: usize) -> String {
    let choices = if depth == 0 { 10 } else { KEYWORDS.len() as u64 };
    let keywords: Vec<_> = (0..=rng.below(2)).map(|_| KEYWORDS[rng.below(choices) as usize]).collect();
    let mut text = format!("{{{}}}", keywords.join(","));
    while text.contains('X') {
        let (before, after) = text.split_once('X').unwrap();
        text = format!("{before}{}{after}", random_schema(rng, depth - 1));
    }
    text
}

#[test]
fn a_compatible_reader_accepts_every_document_of_the_writer_randomized() {
    // Some sets of schemas have few compatible pairs, so only the average has a minimum.
    let counts: Vec<usize> = klamm_testing::random::seeds(1..2).map(compatible_pairs).collect();
    assert!(counts.iter().sum::<usize>() > 1000 * counts.len(), "{counts:?}");
}

/// Checks all pairs of 120 schemas, and returns the number of compatible ones.
fn compatible_pairs(seed: u64) -> usize {
    let forms = ["X", "[X]", "[0,X]", "{'a':X}", "{'b':X}", "{'a':1,'c':X}", "{'a':[X]}", "[{'a':X}]"];
    let documents: Vec<_> =
        forms.iter().flat_map(|form| SCALARS.map(|x| json(&form.replace('X', x)))).collect();
    let mut rng = SeededRng::new(seed);
    let schemas: Vec<_> = (0..120).map(|_| parse(&random_schema(&mut rng, 2)).unwrap()).collect();
    let accepted: Vec<Vec<bool>> = schemas
        .iter()
        .map(|schema| documents.iter().map(|text| schema.encode(text).is_ok()).collect())
        .collect();
    let mut compatible = 0;
    for (reader, read) in schemas.iter().zip(&accepted) {
        assert_eq!(reader.incompatibilities(reader), []);
        for (writer, written) in
            schemas.iter().zip(&accepted).filter(|(w, _)| reader.incompatibilities(w).is_empty())
        {
            let lost = (0..documents.len()).find(|&n| written[n] && !read[n]).map(|n| &documents[n]);
            assert_eq!(lost, None, "{} reads {}", reader.canonical(), writer.canonical());
            compatible += 1;
        }
    }
    compatible
}
