//! Structs and methods of a file.

use crate::rust_text::{closing_brace, is_word, item_body, words};

/// Name and number of named fields of each struct.
pub fn structs(code: &str) -> Vec<(String, usize)> {
    let named = words(code, "struct").filter_map(|at| {
        let name = code[at + "struct".len()..].trim_start();
        let name: String = name.bytes().take_while(|&byte| is_word(byte)).map(char::from).collect();
        let body = item_body(code, at).filter(|body| code.as_bytes()[*body] == b'{')?;
        Some((name, fields(&code[body..closing_brace(code, body)])))
    });
    named.collect()
}

/// Number of single colons that are in no inner brackets.
fn fields(body: &str) -> usize {
    let bytes = body.as_bytes();
    let mut depth = 0usize;
    let mut fields = 0;
    for (at, byte) in bytes.iter().enumerate() {
        match byte {
            b'{' | b'(' | b'[' => depth += 1,
            b'}' | b')' | b']' => depth = depth.saturating_sub(1),
            b':' if depth == 1 && bytes[at - 1] != b':' && bytes.get(at + 1) != Some(&b':') => fields += 1,
            _ => {}
        }
    }
    fields
}

/// Number of functions in the `impl` blocks of a type, without those of traits.
pub fn methods(code: &str, of: &str) -> usize {
    let blocks = words(code, "impl").filter_map(|at| {
        let body = item_body(code, at)?;
        (code[at + "impl".len()..body].trim() == of).then(|| &code[body..closing_brace(code, body)])
    });
    blocks.map(|block| words(block, "fn").filter(|at| is_method(block, *at)).count()).sum()
}

/// Whether a function is in the block itself, and not in another function.
fn is_method(block: &str, at: usize) -> bool {
    let count = |brace| block[..at].matches(brace).count();
    let name = block[at + "fn".len()..].trim_start();
    count('{') == count('}') + 1 && name.bytes().next().is_some_and(is_word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_counted() {
        let code = "struct A { pub a: std::fmt::X, #[b(c: d)] e: Box<dyn Fn(f: G) -> H>, }\nstruct B(C);\nstruct D;\n";
        assert_eq!(structs(code), [("A".to_owned(), 2)]);
        assert_eq!(structs("struct E<T: F> where T: G { h: T }"), [("E".to_owned(), 1)]);
    }

    #[test]
    fn methods_are_counted() {
        let code = "impl A { fn b(f: fn(u8)) { fn c() {} } const fn d() {} }\nimpl Drop for A { fn drop() {} }\n\
            impl A { fn e() {} }\nimpl AB { fn f() {} }";
        assert_eq!(methods(code, "A"), 3);
    }
}
