//! Files as people save them give the records of a clean file, or a message.

use super::input::{Content, Entries, InputKind, Options, Remark};
use super::lines;
use crate::content::encode::{Encoder, Encoding};

/// `key=value` or the fault of each entry, and the warnings.
fn read(bytes: impl Into<Vec<u8>>, options: &Options) -> Result<(Vec<String>, usize), String> {
    let mut entries = Entries::open(Box::new(std::io::Cursor::new(bytes.into())), options)
        .map_err(|fault| fault.message)?;
    let (mut records, text) = (Vec::new(), &Encoder::Plain(Encoding::Text));
    let shown =
        |bytes: Option<Vec<u8>>| bytes.map_or("null".to_owned(), |bytes| String::from_utf8(bytes).unwrap());
    for entry in std::iter::from_fn(|| entries.available().unwrap()).flatten() {
        let record = entry.content.and_then(|content| match content {
            Content::Value(value) => Ok(shown(Some(value))),
            Content::Record(json) => lines::read(&json, text, text)
                .map(|draft| format!("{}={}", shown(draft.key), shown(draft.value))),
        });
        records.push(record.unwrap_or_else(|fault| format!("line {}: {fault}", entry.line)));
    }
    Ok((records, entries.remarks.iter().filter(|remark| matches!(remark, Remark::Warning(_))).count()))
}

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn table() -> Options {
    Options {
        kind: Some(InputKind::Csv),
        key_column: Some("id".into()),
        numbers: vec!["total".into()],
        keep_totals: false,
    }
}

#[test]
fn tables_are_read_as_spreadsheets_save_them() {
    let expected =
        [r#"007={"id":"007","city":"Köln, Süd","total":12.50}"#, r#"8={"id":"8","city":"","total":null}"#];
    let semicolons = "id;city;total\r\n007;Köln, Süd;12.50\r\n8;;\r\n";
    for (file, warnings) in [
        ("id,city,total\n007,\"Köln, Süd\",12.50\n8,,".into(), 0),
        ("\u{feff}\"id\", \"city\", \"total\",\r\n\r\n,,,\r\n\"007\", \"Köln, Süd\", \"12.50\",\r\n8,,,\r\n".into(), 0),
        (format!("sep=;\n{semicolons}").into(), 0),
        (format!("Orders, March\n\n{semicolons}").into(), 1),
        (format!("Orders;;\n;;\n{semicolons};;\n").into(), 1),
        (semicolons.replace("\r\n", "\r").into(), 0),
        (utf16(&semicolons.replace(';', "\t")), 0),
    ] {
        let file: Vec<u8> = file;
        assert_eq!(read(file.clone(), &table()), Ok((expected.map(Into::into).into(), warnings)), "{}", file.escape_ascii());
    }
}

#[test]
fn tables_that_could_be_misread_are_refused() {
    for (file, cause) in [
        (&b"id,total\n1,2\nK\xf6ln,3"[..], "line 3 is not UTF-8"),
        (b"1,2\n3,4", "the header in line 1: 1 is a number"),
        (b",id,total\n0,1,2", "the header in line 1: column 1 has no name"),
        (b"id,total,id\n1,2,3", "the header in line 1: two columns are named id"),
        (b"id,sum\n1,2", "the header in line 1: no column is named total"),
    ] {
        assert_eq!(read(file, &table()), Err(cause.to_owned()));
    }
    for (row, cause) in [
        ("1;1,234", r#""1,234" in column total is not a number like 1234.5"#),
        ("1;1.000", r#"the point in "1.000" in column total may separate thousands or decimals"#),
        ("id;total", "the row repeats the header"),
        ("Sum", "the row has 1 cells, and the header 2"),
    ] {
        assert_eq!(read(format!("id;total\n2;3\n{row}"), &table()), Err(format!("line 3: {cause}")));
    }
    let plain = Options { kind: Some(InputKind::Csv), ..Options::default() };
    assert_eq!(
        read("name\nDoe, Ann\nRoe, Ed", &plain),
        Err("line 1 has 1 cells, and line 2 has 2".to_owned())
    );
}

#[test]
fn a_row_of_totals_is_refused() {
    let options = Options { kind: Some(InputKind::Csv), ..Options::default() };
    let rows = "id;city;price\n1;Köln;1.200,50 €\n2;Bonn;3,25 €\n";
    for end in [
        "Total;;99",
        ";Summe:;1.203,75 €",
        "TOTAL;2 cities;1203,75",
        "Total 2026;all;1203,75",
        "Yhteensä;;1203,75",
        ";;1203,75",
        "Subtotal;;1203,75\n3;Ulm;1",
    ] {
        let refusal = "line 4 looks like the total of the rows above it".to_owned();
        assert_eq!(read(format!("{rows}{end}"), &options), Err(refusal), "{end}");
    }
    assert!(read("id,total\n1,2.5\n2,4\nTotal,6.5", &table()).is_err());
}

#[test]
fn totals_are_records_if_the_user_says_so() {
    let census = "sex,year,people\nfemale,2020,5\ntotal,2020,9\nfemale,2021,6\ntotal,2021,11";
    let mut options = Options { kind: Some(InputKind::Csv), ..Options::default() };
    assert!(read(census, &options).is_err());
    options.keep_totals = true;
    assert_eq!(read(census, &options).map(|(records, warnings)| (records.len(), warnings)), Ok((4, 0)));
}

#[test]
fn records_that_resemble_totals_are_kept() {
    let options = Options { kind: Some(InputKind::Csv), ..Options::default() };
    for (file, expected_warnings) in [
        ("name,city,n\nEsso,Rome,1\nShell,Oslo,2\nAral,Bonn,3", 0),
        ("name,city,n\nEsso,Rome,1\nShell,Oslo,2\nTotal Recall,,7", 0),
        ("name,city,n\nEsso,Rome,1\nShell,Oslo,2\nTotal,Paris,7", 1),
        ("name,city,n\nTotal,,3\nEsso,Rome,1\nShell,Oslo,2", 1),
        ("id,name,note\n1,Ann,new\n2,Bob,old\n3,Eve,", 0),
        ("key,value,value_encoding\na,1,\nb,2,\ntotal,3,", 0),
    ] {
        let counts = read(file, &options).map(|(records, warnings)| (records.len(), warnings));
        assert_eq!(counts, Ok((3, expected_warnings)), "{file}");
    }
}

#[test]
fn an_empty_cell_is_no_tombstone() {
    let options = Options { kind: Some(InputKind::Csv), ..Options::default() };
    let (rows, _) = read("Key,Value,value_encoding\na,,\nb,,null\n,x,", &options).unwrap();
    assert_eq!(rows, ["a=", "b=null", "null=x"]);
}

#[test]
fn exports_are_recognised_after_a_script_has_rewritten_them() {
    let spaced = r#"{"headers": [], "key": "7", "offset": 0, "value": "a}\""}"#;
    let indented = spaced.replace('{', "{\n  ").replace(", ", ",\n  ");
    for file in [
        format!("\u{feff}\r\n{spaced}\r\n \r\n{spaced},").into_bytes(),
        format!("{indented}\n{indented}\n").into_bytes(),
        format!("[\n{indented},\n{indented},\n]").into_bytes(),
        format!("[{spaced}, {spaced}]").into_bytes(),
        format!("[ {spaced},\n{spaced} ]").into_bytes(),
        utf16(&format!("{spaced}\r\n{spaced}\r\n")),
    ] {
        assert_eq!(read(file, &Options::default()), Ok((vec!["7=a}\"".to_owned(); 2], 0)));
    }
}

#[test]
fn other_json_stays_a_value_or_is_refused() {
    for (line, warnings) in [
        (r#"{"topic":"t","timestamp":1,"value":2}"#, 0),
        ("[1]", 0),
        (r#"{"key":"k","value":1,"topic":"t","timestamp":1}"#, 1),
    ] {
        assert_eq!(read(line, &Options::default()), Ok((vec![line.to_owned()], warnings)));
    }
    assert!(read("{\n\"id\": 1\n}", &Options::default()).unwrap_err().contains("over several lines"));
    let json = Options { kind: Some(InputKind::Json), ..Options::default() };
    assert_eq!(
        read("[\n{\"value\":1},\n{", &json),
        Err("line 3 does not begin a complete JSON object".to_owned())
    );
}
