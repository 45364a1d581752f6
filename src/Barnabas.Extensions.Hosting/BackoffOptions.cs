using Barnabas.Base.Failures;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// The options for retries with exponential backoff through one schedule topic. A failed record waits in the broker, so it blocks neither
/// its key nor the committed offset. Later records with the same key overtake it.
/// </summary>
public sealed class BackoffOptions
{
    /// <summary>The schedule topic in which failed records wait. Its target must be <see cref="RetryTopic"/>. Required.</summary>
    public string ScheduleTopic { get; set; } = "";

    /// <summary>The topic from which the consumer reads the records when they are due. No other group may use it. Required.</summary>
    public string RetryTopic { get; set; } = "";

    /// <summary>The delay before the first retry. Must be positive. The default is 10 seconds.</summary>
    public TimeSpan InitialDelay { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>The factor by which the delay grows with each retry. Must be at least 1. The default is 2.</summary>
    public double Multiplier { get; set; } = 2;

    /// <summary>
    /// The longest delay. Must be at least <see cref="InitialDelay"/>, and within the topic's <c>barnabas.schedule.delay.max.ms</c>. The
    /// default is 1 hour.
    /// </summary>
    public TimeSpan MaxDelay { get; set; } = TimeSpan.FromHours(1);

    /// <summary>
    /// The largest fraction by which a delay is randomly shortened, so that records that failed together are not retried together. Must be
    /// from 0 to 1. The default is 0.2.
    /// </summary>
    public double Jitter { get; set; } = 0.2;

    /// <summary>
    /// The number of retries through the schedule topic after which a record is forwarded to <see cref="HandlingOptions.DeadLetterTopic"/>.
    /// Without a dead-letter topic, retries are unlimited. Must be at least 1. The default is 10.
    /// </summary>
    public int MaxRetries { get; set; } = 10;

    /// <summary>Returns the delay before the next retry of a record that has had this many retries.</summary>
    internal TimeSpan GetDelay(int retries)
    {
        var backoff = new RetryBackoff(InitialDelay.TotalMilliseconds, MaxDelay.TotalMilliseconds, MaxExponent: int.MaxValue, Multiplier);
        return TimeSpan.FromMilliseconds(backoff.GetExactDelayMs(retries) * (1 - (Jitter * Random.Shared.NextDouble())));
    }

    /// <param name="handling">The options that contain these options.</param>
    /// <param name="topics">The topics that the consumer reads.</param>
    /// <exception cref="ArgumentException">An option is missing or out of range, or a topic has two roles.</exception>
    internal void Validate(HandlingOptions handling, string[] topics)
    {
        if (FindProblem(handling, topics) is { } problem)
        {
            throw new ArgumentException($"The Backoff of group {handling.Consumer.GroupId} is invalid: {problem}.");
        }
    }

    private string? FindProblem(HandlingOptions handling, string[] topics)
    {
        if (string.IsNullOrWhiteSpace(ScheduleTopic) || string.IsNullOrWhiteSpace(RetryTopic))
        {
            return "set both ScheduleTopic and RetryTopic";
        }

        if (ScheduleTopic == RetryTopic || topics.Append(handling.DeadLetterTopic).Intersect([ScheduleTopic, RetryTopic]).Any())
        {
            return $"{ScheduleTopic} and {RetryTopic} must differ from each other, from the consumed topics and from the dead-letter topic";
        }

        if (handling.RetryTopics.Count > 0)
        {
            return "it replaces RetryTopics, so set only one of them";
        }

        if (InitialDelay <= TimeSpan.Zero)
        {
            return $"InitialDelay is {InitialDelay}; it must be positive";
        }

        if (MaxDelay < InitialDelay)
        {
            return $"MaxDelay is {MaxDelay}; it must be at least InitialDelay, which is {InitialDelay}";
        }

        if (Multiplier is not >= 1)
        {
            return $"Multiplier is {Multiplier}; it must be at least 1";
        }

        if (Jitter is not (>= 0 and <= 1))
        {
            return $"Jitter is {Jitter}; it must be from 0 to 1";
        }

        if (MaxRetries < 1)
        {
            return $"MaxRetries is {MaxRetries}; it must be at least 1";
        }

        return null;
    }
}
