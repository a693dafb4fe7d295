using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Work;

[EventName("Club.Note")]
internal sealed record Note(string Text) : IRequest<string>;
internal sealed record Enrol(string Club);
internal sealed record Vouch : IRequest<string>;
internal sealed record Leave;

internal sealed class MemberState
{
    [Indexed]
    public string Club { get; set; } = "";

    public List<string> Notes { get; } = [];
}

/// <summary>Receives the messages of a job, a schedule and a process, and can be erased.</summary>
internal sealed class Member : Entity<MemberState>
{
    public const string TypeName = "member";

    public void Handle(Enrol enrol) => State.Club = enrol.Club;

    public string Handle(Note note)
    {
        State.Notes.Add(Build.Sign(note.Text));
        this.Record(note);
        return note.Text;
    }

    public string Handle(Vouch _)
    {
        Build.FailInWriter();
        return $"{Id} vouches";
    }

    public void Handle(Pay pay) => Call(CardService.Destination, new Charge(pay.Card, DayOfWeek.Monday, Coupon: null));

    public void Handle(Answer<Charge, string> answer)
    {
        // After an erasure, the message is sent and the change of the state is dropped.
        State.Notes.Add("charged");
        Send<Member>("treasurer", new Note($"{Id} {answer.Reply}"));
    }

    public void Handle(Leave _) => this.Erase();
}
