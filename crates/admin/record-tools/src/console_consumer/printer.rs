//! One record as text.

use klamm_client_core::consumer::ConsumedRecord;
use klamm_tool_base::cluster::registry;
use klamm_tool_base::exception::Exception;

use super::formatter::MessageFormatter;
use super::schemas::SchemaDecoder;

pub struct Failure {
    pub exception: Exception,
    /// False if the Schema Registry has failed. Then the record is neither skipped nor committed.
    pub is_of_record: bool,
}

/// Turns a record into text.
pub struct Printer {
    pub formatter: MessageFormatter,
    /// Converts records before the formatter gets them.
    pub decoder: Option<SchemaDecoder>,
}

impl Printer {
    /// Waits only for the Schema Registry.
    #[inline]
    pub async fn print(
        &self,
        record: &ConsumedRecord,
        delivery_count: Option<i16>,
        out: &mut Vec<u8>,
    ) -> Result<(), Failure> {
        let printed = match &self.decoder {
            None => self.formatter.print(record, delivery_count, out),
            Some(decoder) => {
                let failed = |fault| Failure {
                    exception: registry::exception(&fault),
                    is_of_record: fault.is_of_record(),
                };
                self.formatter.print(&decoder.decode(record).await.map_err(failed)?, delivery_count, out)
            }
        };
        printed.map_err(|exception| Failure { exception, is_of_record: true })
    }
}
