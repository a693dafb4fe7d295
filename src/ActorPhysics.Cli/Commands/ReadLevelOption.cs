using System.CommandLine;
using ActorPhysics.Client;

namespace ActorPhysics.Cli.Commands;

/// <summary>The <c>--level</c> option of commands that read, with the bounds of bounded staleness.</summary>
internal sealed class ReadLevelOption : Option<string>
{
    private readonly DurationOption _within = new("--within") { Description = "With --level bounded: how stale the answer may be, such as 2s or 500ms.", BareUnit = null, Maximum = TimeSpan.MaxValue };
    private readonly Option<ulong?> _entries = new("--within-entries") { Description = "With --level bounded: by how many entries the replica may lag." };

    public ReadLevelOption(bool withCausal = true)
        : base("--level")
    {
        Description = "The consistency level of reads. Strong, lease and quorum reads are linearizable; the others may be stale.";
        DefaultValueFactory = _ => "strong";
        AcceptOnlyFromAmong(["strong", "lease", "quorum", "bounded", .. withCausal ? (string[])["causal"] : [], "follower"]);
    }

    public void AddTo(Command command)
    {
        command.Add(this);
        command.Add(_within);
        command.Add(_entries);
    }

    /// <exception cref="ArgumentException">The options do not fit together.</exception>
    public ReadLevel Of(ParseResult parsed) => (parsed.GetValue(this), _within.Find(parsed), parsed.GetValue(_entries)) switch
    {
        (_, _, 0) => throw new ArgumentException("--within-entries must be at least 1"),
        ("bounded", { } time, { } entries) => ReadLevel.Within(time, entries),
        ("bounded", { } time, null) => ReadLevel.Within(time),
        ("bounded", null, { } entries) => ReadLevel.WithinEntries(entries),
        ("bounded", null, null) => throw new ArgumentException("--level bounded needs a bound: --within 2s, --within-entries 100, or both"),
        (_, not null, _) or (_, _, not null) => throw new ArgumentException("--within and --within-entries need --level bounded"),
        ("lease", _, _) => ReadLevel.Lease,
        ("quorum", _, _) => ReadLevel.Quorum,
        ("causal", _, _) => ReadLevel.Causal,
        ("follower", _, _) => ReadLevel.Follower,
        _ => ReadLevel.Strong,
    };
}
