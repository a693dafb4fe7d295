using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Compatibility.Tests.Work;

internal sealed record Begin;
internal sealed record Approve;

internal sealed class ErrandState : ProcessState
{
    public bool IsApproved { get; set; }
    public List<string> Notes { get; } = [];
}

/// <summary>A process that waits once, in the step that its id names.</summary>
internal sealed class Errand : Process<ErrandState>
{
    public const string TypeName = "errand";

    public static IReadOnlyList<string> Ids { get; } = [nameof(Calling), nameof(Asking), nameof(Sleeping), nameof(Watching)];

    public void Handle(Begin _) => MoveTo(Choose);

    public void Handle(Approve _) => State.IsApproved = true;

    private Step Choose() => Id switch
    {
        nameof(Calling) => GoTo(Calling),
        nameof(Asking) => GoTo(Asking),
        nameof(Sleeping) => GoTo(Sleeping),
        _ => GoTo(Watching),
    };

    private Step Calling() => Call(CardService.Destination, new Charge("visa", DayOfWeek.Friday, Coupon.Of("CLUB")), then: Charged);

    private Step Asking() => Ask<Member>("sponsor", new Vouch(), then: Vouched);

    private Step Sleeping() => After(TimeSpan.FromMinutes(2), then: Woken);

    private Step Watching() => When(IsApproved, then: Approved).Or(After(TimeSpan.FromDays(36_500), then: Woken));

    private bool IsApproved() => State.IsApproved;

    private Step Charged(Answer<Charge, string> answer) => EndWith($"{answer.Reply}{answer.Failure}");

    private Step Vouched(Answer<Vouch, string> answer) => EndWith($"{answer.Reply}{answer.Failure}");

    private Step Woken() => EndWith("woken");

    private Step Approved() => EndWith("approved");

    private Step EndWith(string note)
    {
        Build.FailInWriter();
        State.Notes.Add(Build.Sign(note));
        return End();
    }
}
