using System.Globalization;

namespace ActorPhysics.Peers;

internal sealed record LoadOptions(int Clients = 64, int WarmupSeconds = 1, int Seconds = 5, int ValueBytes = 256, int Keys = 10_000)
{
    /// <summary>Returns null for an unknown flag, or a value that is missing or out of range.</summary>
    public static LoadOptions? Parse(string[] flags)
    {
        LoadOptions? options = new();
        foreach (string[] pair in flags.Chunk(2))
        {
            if (options is null || pair is not [string flag, string text] || !int.TryParse(text, CultureInfo.InvariantCulture, out int value))
            {
                return null;
            }

            options = (flag, value) switch
            {
                ("--clients", > 0) => options with { Clients = value },
                ("--warmup", >= 0) => options with { WarmupSeconds = value },
                ("--seconds", > 0) => options with { Seconds = value },
                ("--value-bytes", >= 0 and <= Connection.LongestBody / 2) => options with { ValueBytes = value },
                ("--keys", > 0) => options with { Keys = value },
                _ => null,
            };
        }

        return options;
    }
}
