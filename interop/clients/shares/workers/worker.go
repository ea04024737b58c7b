// Share consumers of franz-go; jobs.py describes the arguments and the output.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	for _, member := range os.Args[3:] {
		go consume(os.Args[1], os.Args[2], member)
	}
	io.Copy(io.Discard, os.Stdin)
}

func decide(job string, count int32) kgo.AckStatus {
	switch {
	case strings.HasPrefix(job, "reject"):
		return kgo.AckReject
	case strings.HasPrefix(job, "fail"), strings.HasPrefix(job, "retry") && count < 3:
		return kgo.AckRelease
	}
	return kgo.AckAccept
}

func consume(bootstrap, topic, member string) {
	group, _, _ := strings.Cut(member, "/")
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.ConsumeTopics(topic),
		kgo.ShareGroup(group), kgo.ShareMaxRecords(20), kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		log.Fatal(err)
	}
	for {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			log.Fatal(err)
		}
		fetches.EachRecord(func(record *kgo.Record) {
			fmt.Println("got", member, record.Partition, record.Offset, record.DeliveryCount(), time.Now().UnixMilli(),
				string(record.Key), string(record.Value))
		})
		fmt.Println("sent", member, time.Now().UnixMilli())
		fetches.EachRecord(func(record *kgo.Record) { record.Ack(decide(string(record.Value), record.DeliveryCount())) })
		if err := client.FlushAcks(context.Background()); err != nil {
			log.Fatal(err)
		}
	}
}
