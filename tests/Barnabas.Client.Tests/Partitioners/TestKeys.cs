namespace Barnabas.Client.Tests.Partitioners;

/// <summary>The same keys that KeyJudge.java and key_judge.py generate.</summary>
internal static class TestKeys
{
    public static IEnumerable<byte[]> All()
    {
        var state = 1UL;
        for (var index = 0; index < 10_000; index++)
        {
            var key = new byte[index % 41];
            for (var i = 0; i < key.Length; i++)
            {
                state = unchecked((state * 6364136223846793005) + 1442695040888963407);
                key[i] = (byte)(state >> 56);
            }

            yield return key;
        }
    }
}
