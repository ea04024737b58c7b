//! Estimates the size of a JSON body before it is parsed. A parsed value needs far more memory than its text, so a limit
//! for the bytes of a body is not enough.

/// An object counts as this number of values, because even a small one takes hundreds of bytes.
const VALUES_OF_OBJECT: usize = 10;

/// An upper bound for the number of values in a text of UTF-8, which need not be valid JSON.
pub fn count_json_values(json: &[u8]) -> usize {
    let mut count = 1;
    let mut is_in_text = false;
    let mut is_escaped = false;
    for byte in json {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => is_in_text = !is_in_text,
            b',' | b'[' if !is_in_text => count += 1,
            b'{' if !is_in_text => count += VALUES_OF_OBJECT,
            _ => {}
        }
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_strings_is_not_counted() {
        assert_eq!(count_json_values(b"[1, 2, 3]"), 4);
        assert_eq!(count_json_values(br#"["[{,\",{", "\\", 3]"#), 4);
        assert_eq!(count_json_values(br#"{"a": {}}"#), 1 + 2 * VALUES_OF_OBJECT);
    }
}
