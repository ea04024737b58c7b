//! Reads the `MetricsData` of OpenTelemetry (opentelemetry-proto, `metrics.proto`) into series.
//!
//! | Type | Series |
//! |---|---|
//! | gauge, sum | one for each data point |
//! | histogram, exponential histogram, summary | `_count` and `_sum` for each data point |
//!
//! The labels are the attributes of the data point and of its resource. The depth of the messages is fixed, and each is
//! read a fixed number of times, so the time is linear in the size.

use super::names::{self, TEXT_BYTES_MAX};
use super::protobuf::{Fields, Malformed, Value};
use crate::telemetry::state::{Push, Sample, Series};

/// Maximum number of attributes of a data point, with those of its resource.
const LABELS_MAX: usize = 32;

/// Numbers of fields, by message.
const DATA_RESOURCE_METRICS: u64 = 1;
const RESOURCE_METRICS_RESOURCE: u64 = 1;
const RESOURCE_METRICS_SCOPES: u64 = 2;
const RESOURCE_ATTRIBUTES: u64 = 1;
const SCOPE_METRICS: u64 = 2;
const METRIC_NAME: u64 = 1;
const POINTS: u64 = 1;
const TEMPORALITY: u64 = 2;
const ATTRIBUTE_KEY: u64 = 1;
const ATTRIBUTE_VALUE: u64 = 2;
const NUMBER_AS_DOUBLE: u64 = 4;
const NUMBER_AS_INT: u64 = 6;
const DISTRIBUTION_COUNT: u64 = 4;
const DISTRIBUTION_SUM: u64 = 5;

/// The temporality of values that are increases.
const DELTA: Value<'_> = Value::Varint(1);

/// A type of metrics: its field in `Metric`, and the field of its data points' attributes.
struct Kind {
    field: u64,
    attributes: u64,
    is_distribution: bool,
}

/// Gauge, sum, histogram, exponential histogram, summary.
const KINDS: [Kind; 5] = [
    Kind { field: 5, attributes: 7, is_distribution: false },
    Kind { field: 7, attributes: 7, is_distribution: false },
    Kind { field: 9, attributes: 9, is_distribution: true },
    Kind { field: 10, attributes: 1, is_distribution: true },
    Kind { field: 11, attributes: 7, is_distribution: true },
];

/// How much of one push is kept.
#[derive(Clone, Copy, Debug)]
pub struct PushLimits {
    pub series_max: usize,
    pub bytes_max: usize,
}

/// The series of the metrics whose names are wanted, sorted; `None` if the bytes are not `MetricsData`.
pub fn read(data: &[u8], wants: &dyn Fn(&str) -> bool, limits: PushLimits) -> Option<Push> {
    let mut reader = Reader { wants, left: limits, push: Push::default(), of_resource: None };
    Fields(data).each(DATA_RESOURCE_METRICS, &mut |resource| reader.resource(resource)).ok()?;
    reader.push.sort();
    Some(reader.push)
}

type Labels = Vec<(String, String)>;

struct Reader<'a> {
    wants: &'a dyn Fn(&str) -> bool,
    left: PushLimits,
    push: Push,
    /// The labels of the current resource; `None` if they exceed a limit.
    of_resource: Option<Labels>,
}

impl Reader<'_> {
    fn resource(&mut self, resource: Fields<'_>) -> Result<(), Malformed> {
        self.of_resource =
            labels(Fields(resource.bytes(RESOURCE_METRICS_RESOURCE)?), RESOURCE_ATTRIBUTES, Vec::new())?;
        resource.each(RESOURCE_METRICS_SCOPES, &mut |scope| {
            scope.each(SCOPE_METRICS, &mut |metric| self.metric(metric))
        })
    }

    fn metric(&mut self, metric: Fields<'_>) -> Result<(), Malformed> {
        let name = String::from_utf8_lossy(metric.bytes(METRIC_NAME)?);
        if name.is_empty() || !(self.wants)(&name) {
            return Ok(());
        }
        for kind in &KINDS {
            let data = Fields(metric.bytes(kind.field)?);
            let is_delta = data.last(TEMPORALITY)? == Some(DELTA);
            data.each(POINTS, &mut |point| self.point(&name, kind, point, is_delta))?;
        }
        Ok(())
    }

    fn point(&mut self, name: &str, kind: &Kind, point: Fields<'_>, is_delta: bool) -> Result<(), Malformed> {
        let fixed =
            |number| Ok(if let Some(Value::Fixed64(bits)) = point.last(number)? { Some(bits) } else { None });
        let values = match kind.is_distribution {
            true => [
                ("_count", Some(fixed(DISTRIBUTION_COUNT)?.unwrap_or(0) as f64)),
                ("_sum", fixed(DISTRIBUTION_SUM)?.map(f64::from_bits)),
            ],
            false => [
                ("", fixed(NUMBER_AS_DOUBLE)?.map(f64::from_bits)),
                ("", fixed(NUMBER_AS_INT)?.map(|bits| bits.cast_signed() as f64)),
            ],
        };
        // Java's clients send NaN for an average without samples.
        for (suffix, value) in values
            .into_iter()
            .filter_map(|(suffix, value)| Some((suffix, value.filter(|it| it.is_finite())?)))
        {
            let has_room = self.left.series_max > 0 && name.len() <= TEXT_BYTES_MAX;
            let labels = match self.of_resource.as_ref().filter(|_| has_room) {
                Some(of_resource) => labels(point, kind.attributes, of_resource.clone())?,
                None => None,
            };
            // Also a data point that is dropped uses up a series, because its labels have taken time.
            self.left.series_max = self.left.series_max.saturating_sub(1);
            let series =
                labels.map(|labels| Series { name: names::metric_name(name) + suffix, labels, value });
            match series {
                Some(series) if series.held_bytes() > self.left.bytes_max => {
                    self.left.series_max = 0;
                    self.push.dropped += 1;
                }
                Some(series) => {
                    self.left.bytes_max -= series.held_bytes();
                    self.push.samples.push(Sample { series, is_delta });
                }
                None => self.push.dropped += 1,
            }
        }
        Ok(())
    }
}

/// Adds the attributes of a message to sorted labels; `None` if there are too many, or a name is too long.
fn labels(message: Fields<'_>, field: u64, mut labels: Labels) -> Result<Option<Labels>, Malformed> {
    let mut fits = true;
    message.each(field, &mut |attribute| {
        let key = attribute.bytes(ATTRIBUTE_KEY)?;
        fits &= key.len() <= TEXT_BYTES_MAX;
        let Some(name) = fits.then(|| names::label_name(&String::from_utf8_lossy(key))).flatten() else {
            return Ok(());
        };
        // For Prometheus, a label with an empty value does not exist.
        let Some(value) = text(Fields(attribute.bytes(ATTRIBUTE_VALUE)?))?.filter(|it| !it.is_empty()) else {
            return Ok(());
        };
        match labels.binary_search_by(|(known, _)| known.cmp(&name)) {
            Ok(at) => labels[at].1 = value,
            Err(at) => labels.insert(at, (name, value)),
        }
        fits &= labels.len() <= LABELS_MAX;
        Ok(())
    })?;
    labels.shrink_to_fit();
    Ok(fits.then_some(labels))
}

/// An `AnyValue` as the value of a label; `None` for arrays, maps and bytes.
fn text(mut value: Fields<'_>) -> Result<Option<String>, Malformed> {
    let text = match value.next().transpose()? {
        Some((1, Value::Bytes(text))) => {
            String::from_utf8_lossy(&text[..text.len().min(2 * TEXT_BYTES_MAX)]).into_owned()
        }
        Some((2, Value::Varint(flag))) => (flag != 0).to_string(),
        Some((3, Value::Varint(number))) => number.cast_signed().to_string(),
        Some((4, Value::Fixed64(bits))) => f64::from_bits(bits).to_string(),
        _ => return Ok(None),
    };
    Ok(Some(names::label_value(&text)))
}
