using Barnabas.Tests.Messages;

namespace Barnabas.Tests.Broker.Security;

/// <summary>Mutates valid bytes and text into malformed input, seeded by BARNABAS_SEED. Owned by its test.</summary>
internal sealed class Hostile
{
    private readonly Mutator _mutator;

    public Hostile() => _mutator = new Mutator(Random);

    public Random Random { get; } = new(TestSeed.Value);

    /// <summary>Returns the number of fuzzing rounds: BARNABAS_FUZZ_LOGINS, or a default that takes about a second.</summary>
    public static int Rounds(int quick) => TestSeed.Number("BARNABAS_FUZZ_LOGINS", quick);

    public T One<T>(IReadOnlyList<T> of) => of[Random.Next(of.Count)];

    /// <summary>Mutates one of the inputs, possibly with fragments of the others.</summary>
    public byte[] Spoil(IReadOnlyList<byte[]> good) => Spoil(One(good), One(good));

    public byte[] Spoil(byte[] good, byte[] other) => _mutator.Spoil(good, 0, other);

    /// <summary>
    /// Like <see cref="Spoil(IReadOnlyList{byte[]})"/>, for text in which delimiters such as quotes and commas matter more than lengths.
    /// </summary>
    public string Spoil(IReadOnlyList<string> good, string marks)
    {
        var text = One(good);
        for (var times = 1 + Random.Next(4); times > 0; times--)
        {
            var (at, end) = (Random.Next(text.Length + 1), Random.Next(text.Length + 1));
            text = Random.Next(4) switch
            {
                0 => text[..at] + marks[Random.Next(marks.Length)] + text[at..],
                1 => at < end ? text[..at] + text[end..] : text[..at],
                2 => text[..at] + Part(One(good), at) + text[at..],
                _ => text[..at] + (char)Random.Next(0x300) + text[Math.Min(at + 1, text.Length)..],
            };
        }

        return text;
    }

    private static string Part(string of, int at) => of[Math.Min(at, of.Length)..];
}
