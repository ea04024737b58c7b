//! The code in the arguments of macros and attributes.
//!
//! Each macro has its own grammar, so `syn` leaves its arguments as tokens. This module parses the expressions, statements
//! and paths among them, and skips the other tokens.

use super::{ends_with, line};
use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use syn::parse::discouraged::Speculative;
use syn::parse::{Parse, ParseStream, Parser};
use syn::visit::Visit;
use syn::{Expr, Macro, MetaList, Stmt, Token};

/// Macros whose arguments are templates of code, with the sign that begins a variable.
const TEMPLATES: [(&str, char); 2] = [("macro_rules", '$'), ("quote", '#')];

/// The code in all arguments of a file, at any depth, with its first line.
pub fn arguments(tree: &syn::File) -> Vec<(usize, Stmt)> {
    let mut arguments = Arguments(Vec::new());
    arguments.visit_file(tree);
    arguments.0
}

struct Arguments(Vec<(usize, Stmt)>);

impl Visit<'_> for Arguments {
    fn visit_macro(&mut self, call: &Macro) {
        match TEMPLATES.iter().find(|(name, _)| ends_with(&call.path, name)) {
            Some((_, sign)) => self.add(&without_variables(call.tokens.clone(), *sign)),
            None => self.add(&call.tokens),
        }
    }

    fn visit_meta_list(&mut self, list: &MetaList) {
        self.add(&list.tokens);
    }
}

impl Arguments {
    fn add(&mut self, tokens: &TokenStream) {
        for (line, statement) in statements(tokens.clone()) {
            self.visit_stmt(&statement);
            self.0.push((line, statement));
        }
    }
}

/// The code among some tokens, with its first line. The arguments of macros in that code remain tokens.
///
/// Do not call it from `visit_token_stream`. That also receives code for which `syn` has no node, such as `static X: T;`,
/// and parsing it yields the same tokens again.
pub fn statements(tokens: TokenStream) -> Vec<(usize, Stmt)> {
    let mut found = Vec::new();
    let parser = |input: ParseStream| {
        while !input.is_empty() {
            let line = line(input.span());
            if let Some(statement) = statement(input) {
                found.push((line, statement));
            } else if let TokenTree::Group(group) = input.parse()? {
                found.extend(statements(group.stream()));
            }
        }
        Ok(())
    };
    // The only error is that a statement left tokens in its brackets. The statement is still of use.
    let _ = parser.parse2(tokens);
    found
}

fn statement(input: ParseStream) -> Option<Stmt> {
    // As an expression, `let` would be the condition of an `if`.
    if !input.peek(Token![let])
        && let Some(expression) = attempt(input)
    {
        return Some(Stmt::Expr(expression, None));
    }
    attempt(input).or_else(|| Some(Stmt::Expr(Expr::Path(attempt(input)?), None)))
}

/// Consumes tokens only if they can be parsed.
fn attempt<T: Parse>(input: ParseStream) -> Option<T> {
    let fork = input.fork();
    let node = fork.parse().ok()?;
    input.advance_to(&fork);
    Some(node)
}

/// Makes a template look like code: `$name` becomes `name`, and `$(a),*` becomes `a`.
fn without_variables(template: TokenStream, sign: char) -> TokenStream {
    let mut code = TokenStream::new();
    let mut tokens = template.into_iter().peekable();
    while let Some(token) = tokens.next() {
        let is_sign = is_punct(&token, &[sign]);
        match (token, tokens.peek()) {
            (_, Some(TokenTree::Ident(_))) if is_sign => {}
            (_, Some(TokenTree::Group(repeated)))
                if is_sign && repeated.delimiter() == Delimiter::Parenthesis =>
            {
                code.extend(without_variables(repeated.stream(), sign));
                tokens.find(|token| is_punct(token, &['*', '+', '?']));
            }
            (TokenTree::Group(group), _) => {
                let mut copy = Group::new(group.delimiter(), without_variables(group.stream(), sign));
                copy.set_span(group.span());
                code.extend([TokenTree::Group(copy)]);
            }
            (token, _) => code.extend([token]),
        }
    }
    code
}

/// Whether a token is one of these punctuation marks.
pub fn is_punct(token: &TokenTree, marks: &[char]) -> bool {
    matches!(token, TokenTree::Punct(punct) if marks.contains(&punct.as_char()))
}

#[cfg(test)]
mod tests {
    use crate::source::{Scope, Source};

    #[test]
    fn code_is_found_in_every_grammar() {
        for text in [
            "fn f() { assert!(vec![a::b().c()].is_empty()) }",
            "fn f() { info!(state = ?a::b, size = %d.c(), \"changed\") }",
            "fn f() { select! { d = a::b(), if e => { d.c(); } } }",
            "d! { static X: T; fn g(); fn f() { static Y: T; a::b().c() } }",
            "#[arg(long, default_value = a::b.c())] struct D;",
            "macro_rules! d { ($($e:expr),*) => { fn f() { a::b($($e),*).c() } }; }",
            "fn f() { quote! { a::b(#(#d),*, #e).c() } }",
        ] {
            let source = Source::parse(text).unwrap();
            let nodes = source.nodes(Scope::Shipped);
            let paths: Vec<String> = nodes.imports().iter().map(|import| import.path.join("::")).collect();
            assert_eq!(paths, ["a::b"], "{text}");
            assert_eq!(nodes.method_calls("c").count(), 1, "{text}");
        }
    }
}
