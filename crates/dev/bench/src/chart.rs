//! A bar chart of Klamm's share of Kafka's processor time, as SVG.

const WIDTH: f64 = 680.0;
/// Left edge and length of a bar of 100 %.
const LEFT: f64 = 150.0;
const FULL: f64 = 480.0;
const TOP: f64 = 36.0;
const ROW: f64 = 20.0;

/// `shares` has the name of each case, and the ratio. The names must need no escapes.
pub fn svg(shares: &[(&str, f64)]) -> String {
    let height = TOP + ROW * shares.len() as f64 + 8.0;
    let mut text = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='{WIDTH}' height='{height}' font-family='sans-serif' font-size='13'>\n\
         <rect width='100%' height='100%' fill='white'/>\n\
         <text x='{LEFT}' y='22' font-weight='bold'>Processor time of Klamm for the same load; Kafka is 100 %</text>\n"
    );
    for (row, (case, share)) in shares.iter().enumerate() {
        let top = TOP + ROW * row as f64;
        let length = FULL * share.min(1.0);
        let line = top + 12.0;
        let name_end = LEFT - 8.0;
        let number_start = LEFT + length + 6.0;
        text += &format!(
            "<text x='{name_end}' y='{line}' text-anchor='end'>{case}</text>\
             <rect x='{LEFT}' y='{top}' width='{FULL}' height='15' fill='#e4e7eb'/>\
             <rect x='{LEFT}' y='{top}' width='{length:.0}' height='15' fill='#2f6f8f'/>\
             <text x='{number_start:.0}' y='{line}'>{:.0} %</text>\n",
            share * 100.0
        );
    }
    text + "</svg>\n"
}
