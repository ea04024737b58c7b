//! Finds the name that a column such as `o.id` has in the result of a query.
//!
//! Java's connectors append their condition to the query, so their settings name columns as its `WHERE` does. Here the
//! query is a subquery, and only the names of its result count.

/// `None` unless the select list shows where the column is. Another table may have one of the same name.
pub fn name_in_result(query: &str, qualified: &str) -> Option<String> {
    let (table, column) = qualified.rsplit_once('.')?;
    let is_same = |one: &str, other: &str| unquoted(one).eq_ignore_ascii_case(&unquoted(other));
    let words = outer_words(query);
    let start = words.iter().position(|word| word.eq_ignore_ascii_case("select"))? + 1;
    let list = words[start..].split(|word| word.eq_ignore_ascii_case("from")).next()?;
    let list = list.strip_prefix(&["DISTINCT"]).or(list.strip_prefix(&["distinct"])).unwrap_or(list);
    let name = list.split(|word| *word == ",").find_map(|item| match *item {
        [all] if all == "*" || is_same(all, &format!("{table}.*")) => Some(column),
        [own] if is_same(own, qualified) => Some(column),
        [own, alias] if is_same(own, qualified) => Some(alias),
        [own, word, alias] if is_same(own, qualified) && word.eq_ignore_ascii_case("as") => Some(alias),
        _ => None,
    });
    name.map(unquoted)
}

fn unquoted(name: &str) -> String {
    name.replace(['"', '`'], "")
}

/// The words and commas of a query. What is in parentheses or quotes belongs to one word.
fn outer_words(query: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut start = 0;
    let mut depth = 0;
    let mut quote = None;
    for (position, character) in query.char_indices() {
        match character {
            _ if quote.is_some() => drop(quote.take_if(|quote| *quote == character)),
            '\'' | '"' | '`' => quote = Some(character),
            '(' => depth += 1,
            ')' => depth -= 1,
            _ if depth == 0 && (character == ',' || character.is_ascii_whitespace()) => {
                words.extend([&query[start..position], query[position..=position].trim()]);
                start = position + 1;
            }
            _ => {}
        }
    }
    words.push(&query[start..]);
    words.retain(|word| !word.is_empty());
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_is_found_only_if_the_list_has_it() {
        for (query, expected) in [
            ("SELECT DISTINCT o.id,c.name FROM orders o, customers c", Some("id")),
            ("select c.id, O.id AS \"order id\" from orders o, customers c", Some("order id")),
            ("WITH c AS (SELECT o.id x FROM o)\nSELECT 'a from b', `o`.* FROM c, o", Some("id")),
            ("SELECT c.id, o.id + 1, f(1, o.id, 2) FROM orders o, customers c ORDER BY 1, o.id", None),
        ] {
            assert_eq!(name_in_result(query, "o.id").as_deref(), expected, "{query}");
        }
    }
}
