using System.CommandLine;
using ActorPhysics.Client;

namespace ActorPhysics.Cli.Commands;

/// <summary>The <c>--level</c> option of commands that read.</summary>
internal sealed class ReadLevelOption : Option<string>
{
    public ReadLevelOption()
        : base("--level")
    {
        Description = "The consistency level of reads. A follower read may be stale.";
        DefaultValueFactory = _ => "strong";
        AcceptOnlyFromAmong("strong", "lease", "follower");
    }

    public ReadLevel Of(ParseResult parsed) => parsed.GetValue(this) switch
    {
        "lease" => ReadLevel.Lease,
        "follower" => ReadLevel.Follower,
        _ => ReadLevel.Strong,
    };
}
