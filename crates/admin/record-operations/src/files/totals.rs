//! Finds rows of a table that sum up other rows. A spreadsheet shows them below the data, but they are no records.

use klamm_operations::{Fault, Result};

use super::csv::Row;
use super::entry::Remark;

/// How spreadsheets and people label such rows, in lower case.
const LABELS: [&str; 20] = [
    "total",
    "totals",
    "subtotal",
    "grand total",
    "sum",
    "summe",
    "gesamt",
    "gesamtsumme",
    "gesamtergebnis",
    "ergebnis",
    "totaal",
    "totale",
    "total général",
    "total general",
    "suma",
    "итого",
    "合计",
    "总计",
    "合計",
    "総計",
];
/// Maximum difference between a total and the sum of its column, whose cells may be rounded to cents.
const ROUNDING: f64 = 0.011;

/// What the rows above the current one have in a column.
#[derive(Clone, Default)]
struct Column {
    /// The sum for each of the two readings of [`amounts`].
    sums: [f64; 2],
    /// Number of cells with a number other than 0.
    terms: usize,
    has_empty_cell: bool,
}

/// Refuses a row of totals, and warns about the first row that has only the label of one.
pub(super) fn check(rows: &[Row], width: usize, remarks: &mut Vec<Remark>) -> Result<()> {
    let mut columns = vec![Column::default(); width];
    let mut labelled_line = None;
    for (index, (line, cells)) in rows.iter().enumerate() {
        let label =
            cells.iter().find(|cell| !cell.is_empty()).map_or(String::new(), |cell| cell.to_lowercase());
        let label = label.trim_end_matches([':', ' ']);
        if index > 0 && is_total(label, cells, &columns, index + 1 == rows.len()) {
            return Err(Fault::invalid(format!("line {line} looks like the total of the rows above it"))
                .with_remedy("Remove the row. If it is a record, confirm that with --keep-totals."));
        }
        if LABELS.contains(&label) {
            labelled_line.get_or_insert(*line);
        }
        columns.iter_mut().zip(cells).for_each(|(column, cell)| column.add(cell));
    }
    let warning =
        |line| format!("line {line} is labelled like a total, but becomes a record like the other rows");
    remarks.extend(labelled_line.map(warning).map(Remark::Warning));
    Ok(())
}

/// Each sign also occurs in data, so a total needs two of them: a label, a sum, and an empty cell in a full column.
fn is_total(label: &str, cells: &[String], columns: &[Column], is_last: bool) -> bool {
    let pairs = || columns.iter().zip(cells);
    let has_sum_of = |terms| pairs().any(|(column, cell)| column.terms >= terms && column.has_sum(cell));
    let has_gap = pairs().any(|(column, cell)| cell.is_empty() && !column.has_empty_cell);
    if LABELS.contains(&label) {
        return has_gap || has_sum_of(1);
    }
    // Such as "Total 2026" or "North Total".
    let mentions_total = label.split(' ').any(|word| LABELS.contains(&word));
    // A row that begins with its id is a record, although 3 is the sum of the ids 1 and 2.
    let has_id = cells.first().is_some_and(|cell| amounts(cell).iter().any(Option::is_some));
    (mentions_total || is_last && has_gap && !has_id) && has_sum_of(2)
}

impl Column {
    fn add(&mut self, cell: &str) {
        self.has_empty_cell |= cell.is_empty();
        let amounts = amounts(cell);
        self.terms += usize::from(amounts.iter().flatten().any(|amount| *amount != 0.0));
        for (sum, amount) in self.sums.iter_mut().zip(amounts) {
            *sum += amount.unwrap_or_default();
        }
    }

    fn has_sum(&self, cell: &str) -> bool {
        let is_near =
            |(sum, amount): (&f64, Option<f64>)| amount.is_some_and(|it| (it - sum).abs() < ROUNDING);
        self.sums.iter().zip(amounts(cell)).any(is_near)
    }
}

/// The number in a cell such as `$1,200.50` or `1.200,50 €`: read with a decimal point, and with a decimal comma.
fn amounts(cell: &str) -> [Option<f64>; 2] {
    if !cell.bytes().any(|byte| byte.is_ascii_digit()) {
        return [None, None];
    }
    let number = cell.replace(['$', '€', '£', '¥', '\'', ' ', '\u{a0}', '\u{202f}'], "");
    let with_point = number.replace(',', "");
    let with_comma = number.replace('.', "").replace(',', ".");
    [with_point.parse().ok(), with_comma.parse().ok()]
}
