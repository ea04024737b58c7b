"""Writes three records with a client of v2 and three with one of v3, to the URL in the argument. client.js reads them."""
import base64
import sys

from kafka_mcp.api_client import Api
from kafka_rest import Producer

ORDERS = [{"total": total} for total in (1, 2, 3)]


def main(url: str) -> None:
    Producer(kafka_rest_api_url=url, topic_id="v2").produce(ORDERS, "shop", keys=["ann"] * len(ORDERS))
    client = Api(url)
    headers = [{"name": "trace", "value": base64.b64encode(b"7f").decode()}]
    for offset, order in enumerate(ORDERS):
        report = client.produce_record("v3", order, key="ann", key_format="STRING", partition_id=0, headers=headers)
        assert (report["error_code"], report["offset"]) == (200, offset), report
    assert "v3" in [topic["topic_name"] for topic in client.list_topics()["data"]]


if __name__ == "__main__":
    main(sys.argv[1])
