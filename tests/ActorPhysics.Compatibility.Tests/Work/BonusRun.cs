using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;

namespace ActorPhysics.Compatibility.Tests.Work;

/// <summary>A job of which the writer sends only the first batch.</summary>
internal sealed class BonusRun : BulkJob<MemberState, Note>
{
    public const string TypeName = "bonus-run";

    protected override EntityQuery<MemberState> Receivers(EntityClient entities, Note message)
    {
        if (State.Sent > 0)
        {
            Build.FailInWriter();
        }

        return entities.States<MemberState>().Where(member => member.Club == "chess");
    }
}
