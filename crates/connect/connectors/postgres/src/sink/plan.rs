//! Divides rows into few statements.
//!
//! Inserts, and changes of different tables, keep their order. A delete and another change do too, because a delete may
//! cascade to other keys. Between those, only the changes of each key keep theirs: a row joins the last statement with
//! its layout, unless a later statement has its key. In one statement, it replaces an earlier row with its key, because
//! PostgreSQL does not change a row twice in one statement.

use std::collections::HashMap;
use std::ops::Range;
use std::rc::Rc;

use klamm_base::sorting;

use super::config::Action;
use super::layout::Layout;
use super::rows::Rows;

pub struct Statement<'a> {
    pub layout: &'a Rc<Layout>,
    /// Positions in [`Rows::rows`].
    pub rows: Vec<usize>,
}

#[derive(Default)]
struct Plan<'a> {
    statements: Vec<Statement<'a>>,
    /// The first statement that a row may still join.
    open: usize,
    /// The last row of each key in the open statements: its statement, and its position there.
    keys: HashMap<&'a str, (usize, usize)>,
}

pub fn plan(rows: &Rows, range: Range<usize>) -> Vec<Statement<'_>> {
    let mut plan = Plan::default();
    for at in range {
        let row = &rows.rows[at];
        plan.close_before(&row.layout);
        match row.layout.action {
            Action::Insert => plan.add_insert(&row.layout, at),
            _ => plan.add_change(&row.layout, rows.key(row), at),
        }
    }
    // These statements take the last of the rows whose keys are equal in their columns.
    for statement in &mut plan.statements {
        if matches!(statement.layout.action, Action::Merge | Action::Update) {
            sorting::sort_by_key(&mut statement.rows, |at| *at);
        }
    }
    plan.statements
}

impl<'a> Plan<'a> {
    /// Closes the statements that a row with this layout must not overtake.
    fn close_before(&mut self, layout: &Rc<Layout>) {
        let Some(last) = self.statements.last().filter(|last| !Rc::ptr_eq(last.layout, layout)) else {
            return;
        };
        let actions = [last.layout.action, layout.action];
        if actions.contains(&Action::Insert)
            || actions.contains(&Action::Delete)
            || !last.layout.has_keys_of(layout)
        {
            self.open = self.statements.len();
            self.keys.clear();
        }
    }

    fn add_insert(&mut self, layout: &'a Rc<Layout>, row: usize) {
        match self.statements[self.open..].last_mut() {
            Some(statement) => statement.rows.push(row),
            None => self.statements.push(Statement { layout, rows: vec![row] }),
        }
    }

    fn add_change(&mut self, layout: &'a Rc<Layout>, key: &'a str, row: usize) {
        let last = self.keys.entry(key).or_insert((self.open, usize::MAX));
        let found =
            (last.0..self.statements.len()).rfind(|at| Rc::ptr_eq(self.statements[*at].layout, layout));
        let at = found.unwrap_or_else(|| {
            self.statements.push(Statement { layout, rows: Vec::new() });
            self.statements.len() - 1
        });
        let rows = &mut self.statements[at].rows;
        match rows.get_mut(last.1).filter(|_| at == last.0) {
            Some(earlier) => *earlier = row,
            None => {
                *last = (at, rows.len());
                rows.push(row);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::catalog::Columns;
    use super::super::config::Config;
    use super::super::fields::select;
    use super::super::settings::TABLE;
    use super::super::shape::Shapes;
    use super::*;
    use crate::tests::records::{at_offset, change};
    use klamm_connect_api::Settings;

    /// A letter is a row with that key, a capital one a tombstone, and `|` changes the table.
    fn planned(mode: &str, script: &str) -> Vec<Vec<usize>> {
        let keys = [("pk.mode", "record_key"), ("pk.fields", "id"), ("delete.enabled", "true")];
        let pairs = [&keys[..], &[("connection.url", ""), ("insert.mode", mode)]].concat();
        let config = Config::new(&Settings::of(TABLE, &pairs).unwrap()).unwrap();
        let layouts = [("t", Some("v")), ("t", None), ("u", Some("v")), ("u", None)].map(|(table, value)| {
            let shapes = Shapes::of(&change(0, value), &config);
            let fields = select(&shapes, &config).unwrap();
            Rc::new(Layout::new(shapes, table, &Columns::default(), &fields, &config).unwrap())
        });
        let mut rows = Rows::default();
        for (part, letters) in script.split('|').enumerate() {
            for letter in letters.bytes() {
                let text = letter.is_ascii_lowercase().then_some("v");
                let sink = at_offset(0, change(letter.to_ascii_lowercase().into(), text));
                rows.push(0, &sink, layouts[part % 2 * 2 + usize::from(letter.is_ascii_uppercase())].clone())
                    .unwrap();
            }
        }
        plan(&rows, 0..rows.rows.len()).into_iter().map(|statement| statement.rows).collect()
    }

    #[test]
    fn a_statement_has_only_the_last_change_of_a_key() {
        assert_eq!(planned("upsert", "abab"), [vec![2, 3]]);
        assert_eq!(planned("insert", "abab"), [vec![0, 1, 2, 3]]);
    }

    #[test]
    fn deletes_and_other_changes_keep_their_order() {
        assert_eq!(planned("upsert", "aBCdeF"), [vec![0], vec![1, 2], vec![3, 4], vec![5]]);
        assert_eq!(planned("upsert", "aAab"), [vec![0], vec![1], vec![2, 3]]);
        assert_eq!(planned("insert", "aBc"), [vec![0], vec![1], vec![2]]);
    }

    #[test]
    fn changes_of_different_tables_keep_their_order() {
        assert_eq!(planned("upsert", "ab|a|a"), [vec![0, 1], vec![2], vec![3]]);
    }
}
