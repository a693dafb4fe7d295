using System.CommandLine;
using System.Globalization;
using ActorPhysics.Client.Outbox;

namespace ActorPhysics.Cli.Commands;

/// <summary>The options that choose among the work that waits.</summary>
internal sealed class WaitingChoice
{
    public Option<string?> Destination { get; } = new("--destination")
    {
        Description = "Only the calls to this destination. '$entity' stands for messages.",
    };

    public Option<string?> Entity { get; } = new("--entity")
    {
        Description = "Only the work of this TYPE or TYPE/ID. A final * stands for any rest.",
    };

    public Option<string?> Rewind { get; } = new("--rewind")
    {
        Description = "Only the work of this put-back, or of 'restore', as 'waiting' names them.",
    };

    public void AddFiltersTo(Command command)
    {
        command.Add(Destination);
        command.Add(Entity);
        command.Add(Rewind);
    }

    public bool HasFilter(ParseResult parsed) =>
        (parsed.GetValue(Destination) ?? parsed.GetValue(Entity) ?? parsed.GetValue(Rewind)) is not null;

    /// <summary>An empty text, as from a variable that is not set, must not choose everything.</summary>
    public Func<WaitingCall, bool> FilterOf(ParseResult parsed)
    {
        if (Array.Find([Destination, Entity, Rewind], option => parsed.GetValue(option) is "") is { } empty)
        {
            throw new ArgumentException($"{empty.Name} must not be empty");
        }

        string? destination = parsed.GetValue(Destination);
        string? entity = parsed.GetValue(Entity);
        ulong? rewind = RewindOf(parsed);
        return call =>
            (destination ?? call.Destination) == call.Destination && (rewind ?? call.Item.Rewind) == call.Item.Rewind
            && (entity is null || Matches(call.Entity, entity));
    }

    public ulong? RewindOf(ParseResult parsed) => parsed.GetValue(Rewind) switch
    {
        null => null,
        "restore" => 0,
        "upgrade" => 1,
        { Length: 16 } text
            when ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id) => id,
        var other => throw new ArgumentException(
            $"--rewind takes 'restore', or the 16 digits of a put-back, and not '{other}'"),
    };

    private static bool Matches(string entity, string pattern) => pattern switch
    {
        [.. var start, '*'] => entity.StartsWith(start, StringComparison.Ordinal),
        _ when pattern.Contains('/', StringComparison.Ordinal) => entity == pattern,
        _ => entity == pattern || entity.StartsWith($"{pattern}/", StringComparison.Ordinal),
    };
}
