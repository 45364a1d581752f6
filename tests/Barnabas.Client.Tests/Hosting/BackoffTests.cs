using System.Collections.Concurrent;
using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using static Barnabas.Client.Tests.Support.ScheduleBroker;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests retries through a schedule topic. The schedule topic's target is the retry topic.</summary>
public sealed class BackoffTests : IAsyncLifetime
{
    private const string Input = "input",
        Dead = "dead";

    private readonly ConcurrentQueue<string> _attempts = new();
    private ScheduleBroker _broker = null!;

    [Theory, InlineData(false), InlineData(true)]
    public async Task Delay_grows_to_its_maximum_and_the_record_is_then_dead_lettered(bool isBatch)
    {
        await Hosts.WriteAsync(_broker.Port, Input, ("k", "bad"), ("k", "good"));
        var host = await StartHostAsync(
            isBatch,
            "Backoff:InitialDelay=00:00:01",
            "Backoff:Multiplier=3",
            "Backoff:MaxDelay=00:00:05",
            "Backoff:MaxRetries=3",
            $"DeadLetterTopic={Dead}"
        );
        Polling.Until(() => _attempts.Contains("input good"));
        Assert.Equal([1000, 3000, 5000], ReleaseRetries(3));
        Polling.Until(() => TopicReader.ReadAll(_broker.Port, Dead).Count > 0);
        await Hosts.StopAsync(host);

        var dead = Assert.Single(TopicReader.ReadAll(_broker.Port, Dead));
        Assert.Equal(("k", "bad"), (dead.Key, dead.Value));
        Assert.StartsWith("barnabas.failed.topic=input;barnabas.failed.partition=0;barnabas.failed.offset=0;", dead.Headers);
        Assert.EndsWith("barnabas.failed.retries=3;", dead.Headers);
        Assert.Equal(3, _attempts.Count(attempt => attempt == "orders bad"));
        Assert.Equal(2, await Hosts.GetCommittedOffsetAsync(_broker.Port, "mail", Input));
        Assert.Equal(3, await Hosts.GetCommittedOffsetAsync(_broker.Port, "mail", Target));
    }

    [Fact]
    public async Task Without_a_dead_letter_topic_retries_continue_until_the_record_succeeds()
    {
        await Hosts.WriteAsync(_broker.Port, Input, (null, "fails 4 times"));
        var host = await StartHostAsync(false, "Backoff:InitialDelay=00:00:01", "Backoff:MaxRetries=2");
        Assert.Equal([1000, 2000, 4000, 8000], ReleaseRetries(4));
        Polling.Until(() => _attempts.Count == 5);
        await Hosts.StopAsync(host);
        Assert.Equal(4, _broker.ReadSent().Count);
    }

    [Fact]
    public async Task Stale_headers_break_neither_the_retry_nor_dead_lettering()
    {
        // The dead-letter topic is a target too, so it rejects time and action headers.
        await _broker.Admin.Schedules.CreateAsync(new ScheduleTopic("dead.later", Dead));
        string[] stale =
        [
            "deliver.at=4000000000000",
            "delay.level=x",
            "delay=1",
            "action=cancel",
            "journal=1",
            "id=",
            "id=a",
            "id=b",
            "scheduled.due=1",
            "scheduled.offset=9",
            "check.attempt=2",
            "failed.retries=7",
        ];
        await using (var producer = _broker.CreateProducer())
        {
            await producer.SendAsync(
                new(Input, "k", "bad")
                {
                    Headers =
                    [
                        .. stale
                            .Select(header => header.Split('='))
                            .Select(parts => KeyValuePair.Create("barnabas." + parts[0], (byte[]?)Encoding.UTF8.GetBytes(parts[1]))),
                    ],
                }
            );
        }

        var host = await StartHostAsync(false, "Backoff:InitialDelay=00:00:01", "Backoff:MaxRetries=2", $"DeadLetterTopic={Dead}");
        Assert.Equal([1000, 2000], ReleaseRetries(2));
        Polling.Until(() => TopicReader.ReadAll(_broker.Port, Dead).Count > 0);
        await Hosts.StopAsync(host);
        Assert.StartsWith("barnabas.id=b;", Assert.Single(TopicReader.ReadAll(_broker.Port, Dead)).Headers);
    }

    [Fact]
    public async Task Retry_that_became_due_before_the_first_commit_is_not_skipped()
    {
        await Hosts.WriteAsync(_broker.Port, Schedule, ("k", "good"));
        Polling.Until(() => TopicReader.ReadAll(_broker.Port, Target).Count > 0);
        var host = await StartHostAsync(false, "Consumer:OffsetReset=Latest");
        Polling.Until(() => _attempts.Contains("orders good"));
        await Hosts.StopAsync(host);
    }

    [Fact]
    public async Task Record_is_retried_in_place_if_the_schedule_topic_has_another_target()
    {
        await Hosts.WriteAsync(_broker.Port, Input, ("k", "fails 4 times"));
        var host = await StartHostAsync(false, $"Backoff:RetryTopic={Dead}", "MinRetryDelayMs=1");
        Polling.Until(() => _attempts.Count == 5 || _broker.ReadSent().Count > 0);
        await Hosts.StopAsync(host);
        Assert.Empty(_broker.ReadSent());
    }

    [Theory]
    [InlineData("Backoff:RetryTopic=", "set both"), InlineData($"Backoff:RetryTopic={Input}", "must differ")]
    [InlineData($"DeadLetterTopic={Schedule}", "must differ"), InlineData("Backoff:InitialDelay=00:00:00", "InitialDelay")]
    [InlineData("Backoff:MaxDelay=00:00:01", "MaxDelay"), InlineData("Backoff:Multiplier=NaN", "Multiplier")]
    [InlineData("Backoff:Jitter=20", "Jitter"), InlineData("Backoff:MaxRetries=0", "MaxRetries")]
    [InlineData("RetryTopics:0:Topic=t RetryTopics:0:Delay=00:01:00", "RetryTopics")]
    public async Task Invalid_options_fail_the_start(string settings, string reason) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<ArgumentException>(() => StartHostAsync(false, settings.Split(' ')))).Message);

    [Fact]
    public void Jitter_spreads_delays_below_the_maximum()
    {
        var delays = Enumerable.Range(0, 1000).Select(_ => new BackoffOptions().GetDelay(int.MaxValue).TotalMinutes).ToList();
        Assert.InRange(delays.Min(), 48, 50);
        Assert.InRange(delays.Max(), 58, 60);
    }

    public async ValueTask InitializeAsync()
    {
        _broker = await StartAsync();
        await _broker.Admin.Topics.CreateAsync([new NewTopic(Input), new NewTopic(Dead)]);
    }

    public async ValueTask DisposeAsync() => await _broker.DisposeAsync();

    /// <summary>Advances the clock by the delay of each retry as it is scheduled, and returns the delays in milliseconds.</summary>
    private List<int> ReleaseRetries(int count) =>
        [
            .. Enumerable
                .Range(0, count)
                .Select(retry =>
                {
                    Polling.Until(() => _broker.ReadSent().Count > retry);
                    var delayMs = int.Parse(Regex.Match(_broker.ReadSent()[retry].Headers, @"barnabas\.delay\.ms=(\d+)").Groups[1].Value);
                    _broker.Time.Advance(TimeSpan.FromMilliseconds(delayMs));
                    return delayMs;
                }),
        ];

    private Task<IHost> StartHostAsync(bool isBatch, params string[] settings)
    {
        string[] defaults =
        [
            "MaxAttempts=1",
            "MaxBatchWait=00:00:00",
            $"Backoff:ScheduleTopic={Schedule}",
            $"Backoff:RetryTopic={Target}",
            "Backoff:Jitter=0",
            "Consumer:HeartbeatIntervalMs=100",
        ];
        var configuration = new ConfigurationBuilder().AddCommandLine([.. defaults, .. settings]).Build();
        return Hosts.StartAsync(_broker.Port, (services, barnabas) =>
            _ = isBatch
                ? barnabas.AddBatchConsumer<string, string>("mail", Input, (records, _) => Handle([.. records]), configuration.Bind)
                : barnabas.AddConsumer<string, string>("mail", Input, (record, _) => Handle([record]), configuration.Bind)
        );
    }

    private ValueTask Handle(ConsumeRecord<string, string>[] records)
    {
        foreach (var record in records)
        {
            _attempts.Enqueue($"{record.Topic} {record.Value}");
            if (record.Value == "bad" || (record.Value == "fails 4 times" && _attempts.Count <= 4))
            {
                throw new InvalidDataException("the mail server is down");
            }
        }

        return default;
    }
}
