//! A Rust file as `syn` parses it, and the parts of its syntax tree that the checks look at.

pub mod attributes;
mod imports;
pub mod macros;

pub use imports::Import;
use proc_macro2::Span;
use std::ops::RangeInclusive;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, Block, Expr, Item, Local, Macro, Path, Signature, Stmt};

/// Whether the code under `#[cfg(test)]` is included.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Scope {
    #[default]
    Shipped,
    WithTests,
}

pub struct Source {
    pub text: String,
    pub tree: syn::File,
    /// The code in the arguments of macros and attributes, which the tree has only as tokens, with its first line.
    arguments: Vec<(usize, Stmt)>,
}

impl Source {
    pub fn parse(text: &str) -> syn::Result<Source> {
        let tree = syn::parse_file(text)?;
        let arguments = macros::arguments(&tree);
        Ok(Source { text: text.to_owned(), tree, arguments })
    }

    /// The nodes of the tree, followed by those in the arguments of macros and attributes.
    pub fn nodes(&self, scope: Scope) -> Nodes<'_> {
        let mut nodes = Nodes { scope, ..Nodes::default() };
        nodes.visit_file(&self.tree);
        for (line, statement) in &self.arguments {
            if !nodes.skipped.iter().any(|lines| lines.contains(line)) {
                nodes.visit_stmt(statement);
            }
        }
        nodes
    }
}

/// The nodes of a file at any depth, by their kind.
#[derive(Default)]
pub struct Nodes<'a> {
    pub items: Vec<&'a Item>,
    /// Functions and methods that have a body.
    pub functions: Vec<(&'a Signature, &'a Block)>,
    pub locals: Vec<&'a Local>,
    pub expressions: Vec<&'a Expr>,
    pub macros: Vec<&'a Macro>,
    pub attributes: Vec<&'a Attribute>,
    /// The paths outside of `use` items.
    pub paths: Vec<&'a Path>,
    /// The lines of the items that are outside the scope.
    pub skipped: Vec<RangeInclusive<usize>>,
    scope: Scope,
}

impl Nodes<'_> {
    /// The line of each call of a method with this name.
    pub fn method_calls(&self, name: &str) -> impl Iterator<Item = usize> {
        self.expressions.iter().filter_map(move |expression| match expression {
            Expr::MethodCall(call) if call.method == name => Some(line(call.method.span())),
            _ => None,
        })
    }

    fn skips(&self, attributes: &[Attribute]) -> bool {
        self.scope == Scope::Shipped && attributes::is_test_only(attributes)
    }
}

impl<'a> Visit<'a> for Nodes<'a> {
    fn visit_item(&mut self, item: &'a Item) {
        if self.skips(attributes::of_item(item)) {
            self.skipped.push(item_lines(item));
            return;
        }
        self.items.push(item);
        if let Item::Fn(function) = item {
            self.functions.push((&function.sig, &function.block));
        }
        visit::visit_item(self, item);
    }

    fn visit_impl_item_fn(&mut self, method: &'a syn::ImplItemFn) {
        if self.skips(&method.attrs) {
            self.skipped.push(lines(method.span()));
            return;
        }
        self.functions.push((&method.sig, &method.block));
        visit::visit_impl_item_fn(self, method);
    }

    fn visit_trait_item_fn(&mut self, method: &'a syn::TraitItemFn) {
        self.functions.extend(method.default.as_ref().map(|body| (&method.sig, body)));
        visit::visit_trait_item_fn(self, method);
    }

    fn visit_local(&mut self, local: &'a Local) {
        self.locals.push(local);
        visit::visit_local(self, local);
    }

    fn visit_expr(&mut self, expression: &'a Expr) {
        self.expressions.push(expression);
        visit::visit_expr(self, expression);
    }

    fn visit_macro(&mut self, call: &'a Macro) {
        self.macros.push(call);
        visit::visit_macro(self, call);
    }

    fn visit_attribute(&mut self, attribute: &'a Attribute) {
        self.attributes.push(attribute);
        visit::visit_attribute(self, attribute);
    }

    fn visit_path(&mut self, path: &'a Path) {
        self.paths.push(path);
        visit::visit_path(self, path);
    }
}

/// The first line of a span, counted from 1.
pub fn line(span: Span) -> usize {
    span.start().line
}

pub fn lines(span: Span) -> RangeInclusive<usize> {
    span.start().line..=span.end().line
}

fn item_lines(item: &Item) -> RangeInclusive<usize> {
    match item {
        // `span` converts the whole node to tokens, which is slow for a module of tests.
        Item::Mod(syn::ItemMod { attrs, content: Some((braces, _)), .. }) if !attrs.is_empty() => {
            line(attrs[0].span())..=line(braces.span.close())
        }
        _ => lines(item.span()),
    }
}

/// Whether the last segment of a path has this name.
pub fn ends_with(path: &Path, name: &str) -> bool {
    path.segments.last().is_some_and(|segment| segment.ident == name)
}

/// The name of the type that an `impl` block is for.
pub fn implemented_type(block: &syn::ItemImpl) -> Option<&syn::Ident> {
    let syn::Type::Path(owner) = &*block.self_ty else { return None };
    Some(&owner.path.segments.last()?.ident)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn function_names(text: &str, scope: Scope) -> Vec<String> {
        let source = Source::parse(text).unwrap();
        source.nodes(scope).functions.iter().map(|(signature, _)| signature.ident.to_string()).collect()
    }

    #[test]
    fn comments_and_literals_are_no_code() {
        let text = "// fn a() {}\nfn b() { c!(\"fn d() {}\" /* fn e() {} */) }";
        assert_eq!(function_names(text, Scope::Shipped), ["b"]);
    }

    #[test]
    fn test_items_are_not_shipped() {
        let text = "fn a() {}\n#[cfg(test)]\nmod tests {\n    b! { fn c() {} }\n}\n#[cfg(not(test))]\nfn d() {}\n\
                    impl E {\n    #[cfg(any(test, feature = \"sim\"))]\n    fn f() {}\n}";
        assert_eq!(function_names(text, Scope::Shipped), ["a", "d"]);
        assert_eq!(function_names(text, Scope::WithTests), ["a", "d", "f", "c"]);
        assert_eq!(Source::parse(text).unwrap().nodes(Scope::Shipped).skipped, [2..=5, 9..=10]);
    }
}
