//! Functions, structs and methods of a file.

use crate::source::attributes::is_test_only;
use crate::source::{Nodes, implemented_type, line};
use syn::{Fields, ImplItem, Item};

/// Number of lines of each function, from `fn` to its closing brace.
pub fn function_lengths(nodes: &Nodes) -> Vec<usize> {
    let functions = nodes.functions.iter();
    functions.map(|(head, body)| line(body.brace_token.span.close()) - line(head.fn_token.span) + 1).collect()
}

/// Name and number of fields of each struct with named fields.
pub fn structs(nodes: &Nodes) -> Vec<(String, usize)> {
    let structs = nodes.items.iter().filter_map(|item| match item {
        Item::Struct(item) if matches!(item.fields, Fields::Named(_)) => {
            Some((item.ident.to_string(), item.fields.len()))
        }
        _ => None,
    });
    structs.collect()
}

/// Number of functions in the `impl` blocks of a type, without those of traits.
pub fn methods(nodes: &Nodes, of: &str) -> usize {
    let blocks = nodes.items.iter().filter_map(|item| match item {
        Item::Impl(block) if block.trait_.is_none() && implemented_type(block)? == of => Some(block),
        _ => None,
    });
    let members = blocks.flat_map(|block| &block.items);
    members.filter(|member| matches!(member, ImplItem::Fn(method) if !is_test_only(&method.attrs))).count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::{Scope, Source};

    #[test]
    fn functions_run_to_their_closing_brace() {
        let text = "/// A.\nfn a(f: fn(u8) -> u8) {\n    if x {\n    }\n}\nfn b() -> [u8; 2] { c }\ntrait T { fn d(); }\n";
        assert_eq!(function_lengths(&Source::parse(text).unwrap().nodes(Scope::Shipped)), [4, 1]);
    }

    #[test]
    fn fields_are_counted() {
        let text = "struct A { pub a: std::fmt::X, #[b(c: d)] e: Box<dyn Fn(G) -> H>, }\nstruct B(C);\nstruct D;\n\
            struct E<T: F> where T: G { h: T }";
        let found = structs(&Source::parse(text).unwrap().nodes(Scope::Shipped));
        assert_eq!(found, [("A".to_owned(), 2), ("E".to_owned(), 1)]);
    }

    #[test]
    fn methods_are_counted() {
        let text = "impl A { fn b(f: fn(u8)) { fn c() {} } const fn d() {} }\nimpl Drop for A { fn drop() {} }\n\
            impl A { fn e() {} #[cfg(test)] fn g() {} }\nimpl AB { fn f() {} }";
        assert_eq!(methods(&Source::parse(text).unwrap().nodes(Scope::Shipped), "A"), 3);
    }
}
