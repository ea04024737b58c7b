//! Records: pages, live tail, downloads, and new ones.

use std::rc::Rc;
use std::time::Duration;

use klamm_client_core::consumer::ConsumedRecord;
use klamm_operations::change::perform;
use klamm_operations::{Changed, Fault, Mode, Result};
use klamm_record_operations::content::decode::{Decoder, FormatChoice, Formats, Part};
use klamm_record_operations::content::schemas::Schemas;
use klamm_record_operations::content::view::{Extent, RecordView};
use klamm_record_operations::files::{csv, lines};
use klamm_record_operations::read::browse::{self, RecordPage};
use klamm_record_operations::read::pace::Pace;
use klamm_record_operations::read::sampling::Arrivals;
use klamm_record_operations::read::scan::Scan;
use klamm_record_operations::read::tail::{Tail, TailUpdate};
use klamm_record_operations::selection::Selection;
use klamm_record_operations::write::import::{Import, ImportRequest, Imported};
use klamm_record_operations::write::produce::{NewRecord, Produce, Produced};
use klamm_record_operations::write::replay::{Replay, ReplayRequest, Replayed};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::routing::{Call, Download, Events, Method, Routes};

/// Maximum number of records that a download converts before other requests get their turn.
const DOWNLOAD_STEP: usize = 500;

/// Maximum time for reading the records of a replay, so that writing them ends within the time of a request.
const REPLAY_TIME_MAX: Duration = Duration::from_secs(3);

thread_local! {
    /// The pace that the tails of all users share.
    static PACE: Rc<Pace> = Rc::default();
}

pub fn routes(api: &mut Routes) {
    api.records("/topics/{name}/records", "Browse or search records", page);
    api.action(Method::Post, "/topics/{name}/records", "Produce a record", produce);
    api.events("/topics/{name}/tail", "Follow new records", tail);
    api.download(
        "/topics/{name}/download",
        "Download records as JSON lines",
        async |call, selection, file| download(call, selection, file, false).await,
    );
    api.download("/topics/{name}/csv", "Download records as CSV", async |call, selection, file| {
        download(call, selection, file, true).await
    });
    api.action(Method::Post, "/topics/{name}/import", "Produce the records of a file", import);
    api.action(Method::Post, "/topics/{name}/replay", "Write records to another topic", replay);
    api.records("/topics/{name}/records/{partition}/{offset}", "Get a record in full", one);
    api.download("/topics/{name}/records/{partition}/{offset}/{part}", "Download a key or value", raw);
}

#[derive(Deserialize, JsonSchema)]
struct Place {
    /// The topic.
    name: String,
    partition: u32,
    offset: i64,
}

#[derive(Deserialize, JsonSchema)]
struct RecordQuery {
    #[serde(flatten)]
    place: Place,
    #[serde(default)]
    key_format: FormatChoice,
    #[serde(default)]
    value_format: FormatChoice,
}

#[derive(Deserialize, JsonSchema)]
struct PartQuery {
    #[serde(flatten)]
    place: Place,
    part: Part,
}

impl Place {
    async fn read(&self, call: &Call) -> Result<ConsumedRecord> {
        browse::record(call.cluster(), &self.name, self.partition, self.offset).await
    }
}

pub(super) fn schemas(call: &Call) -> Schemas {
    Schemas { registry: call.registry().cloned(), cache: call.state() }
}

async fn page(call: Call, selection: Selection) -> Result<RecordPage> {
    browse::page(call.cluster(), schemas(&call), &selection).await
}

async fn one(call: Call, query: RecordQuery) -> Result<RecordView> {
    let formats = Formats { key: query.key_format, value: query.value_format };
    let record = query.place.read(&call).await?;
    Ok(RecordView::new(
        &record,
        &Decoder { schemas: schemas(&call), formats, ..Decoder::default() },
        Extent::FULL,
    )
    .await)
}

async fn raw(call: Call, PartQuery { place, part }: PartQuery, download: Download) -> Result<()> {
    let record = place.read(&call).await?;
    let bytes = part.of(&record).ok_or_else(|| Fault::not_found(format!("the {} is null", part.name())))?;
    let name = format!("{}-{}-{}.bin", record.partition, record.offset, part.name());
    download.begin(&name, "application/octet-stream").await.write(bytes.clone()).await;
    Ok(())
}

/// The file is complete, or the response fails.
async fn download(call: Call, selection: Selection, download: Download, is_csv: bool) -> Result<()> {
    let mut scan = Scan::stream(call.cluster(), schemas(&call), &selection).await?;
    let mut left = selection.limit.unwrap_or(usize::MAX);
    // Most faults occur in the first round, and can still be the status of the response.
    scan.check_complete()?;
    let mut next = scan.next(left.min(DOWNLOAD_STEP)).await?;
    let (ending, kind) =
        if is_csv { ("csv", "text/csv; charset=utf-8") } else { ("jsonl", "application/x-ndjson") };
    let file = download.begin(&format!("{}.{ending}", selection.name), kind).await;
    if is_csv {
        file.write(csv::header(&scan.decoder().columns)).await;
    }
    while let Some(records) = next {
        let mut text = String::new();
        for record in &records {
            (if is_csv { csv::write } else { lines::write })(record, scan.decoder(), &mut text).await;
        }
        file.write(text).await;
        left -= records.len();
        tokio::task::yield_now().await;
        next = if left > 0 { scan.next(left.min(DOWNLOAD_STEP)).await? } else { None };
    }
    scan.check_complete()
}

/// The first update is sent at once, and has the cursor of the start.
async fn tail(call: Call, selection: Selection, events: Events<TailUpdate>) -> Result<()> {
    let mut tail = Tail::open(call.cluster(), schemas(&call), &selection, Some(PACE.with(Rc::clone))).await?;
    let mut arrivals = Arrivals::default();
    let mut reported = None;
    loop {
        if arrivals.scanned > 0 || arrivals.skipped > 0 || reported != Some(tail.missing()) {
            reported = Some(tail.missing());
            events.send(&tail.update(arrivals).await).await;
        }
        arrivals = tail.next().await?;
    }
}

async fn produce(call: Call, record: NewRecord, mode: Mode) -> Result<Changed<Produced>> {
    perform(&Produce { record, registry: call.registry().cloned() }, call.cluster(), mode).await
}

async fn import(call: Call, request: ImportRequest, mode: Mode) -> Result<Changed<Imported>> {
    perform(&Import { request, registry: call.registry().cloned() }, call.cluster(), mode).await
}

async fn replay(call: Call, request: ReplayRequest, mode: Mode) -> Result<Changed<Replayed>> {
    let replay = Replay { request, schemas: schemas(&call), time_max: Some(REPLAY_TIME_MAX) };
    let preview = perform(&replay, call.cluster(), Mode::DryRun).await?;
    if mode.is_dry_run() { Ok(preview) } else { perform(&replay, call.cluster(), mode).await }
}
