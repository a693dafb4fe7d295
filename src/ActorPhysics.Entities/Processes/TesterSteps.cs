using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Processes;

/// <summary>Stands in for the scheduler, the children and the parent of a process in a unit test.</summary>
internal sealed class TesterSteps
{
    private static readonly StepSignal FromParent = new(Tag: 1, Parent: "parent/test");

    // The requests of steps that have had no answer, oldest first.
    private readonly List<Send> _unanswered = [];

    // What the runtime has sent to the process itself.
    private readonly List<Message> _own = [];
    private Message? _start;
    private ServiceAnswer? _end;

    public Dictionary<string, Type> ChildClasses { get; } = new(StringComparer.Ordinal);

    public List<string> CancelledChildren { get; } = [];

    public static Message Cancellation() => FromParent.ToMessage(StepSignal.Cancel, MessageContexts.Capture());

    public static Message StartBy(object request)
    {
        Message start = FromParent.ToMessage(StepSignal.Start, MessageContexts.Capture());
        start.Parts.Add(new Handler(request.GetType()).Encode(request));
        return start;
    }

    /// <summary>The answer as the parent would get it; null before the end.</summary>
    public Message? AnswerOf(string id) =>
        _end is null ? null : new Message { Json = _start!.Json, Answer = new ServiceAnswer(_end) { Entity = id } };

    /// <summary>Addresses an answer to the oldest equal request of a step.</summary>
    public Message Address<TRequest, TReply>(Message message, Answer<TRequest, TReply> answer)
        where TRequest : IRequest<TReply>
    {
        Send? asked = _unanswered.Find(send => send.Message.Name == StepSignal.Start
            ? IsAnswered(send.Message.Parts[0]) && (answer.From is null || answer.From == IdOf(send))
            : IsAnswered(send.Message));
        if (asked?.Message.Name == StepSignal.Start)
        {
            ServiceAnswer end = ServiceAnswers.Encode(answer with { From = IdOf(asked) });
            message = new StepSignal(asked.Message.StepTag).ToMessage(StepSignal.Ended, message.Context, end);
        }

        message.StepTag = asked?.Message.StepTag ?? 0;
        return message;

        bool IsAnswered(Message request) => (request.Name == message.Name || AnswerNames.AnswerName(request.Name) == message.Name)
            && ServiceRequests.ToMessage("", ServiceRequests.Read(typeof(TRequest), request.Json.Memory)).Json == message.Json;
    }

    /// <summary>A step that throws is tried again, as a timer is. A late answer is not, since it would be a dead letter.</summary>
    public Message? NextOwnMessage()
    {
        Message? next = _own.FirstOrDefault();
        if (next is { Name: not StepSignal.Next })
        {
            _own.RemoveAt(0);
        }

        return next;
    }

    /// <summary>Does for a deletion what <c>HeldAnswers</c> does.</summary>
    public void ReleaseAnswers(Outcome outcome, TesterItems before)
    {
        if (outcome is { ReleasesAnswers: { } release, Erases: false })
        {
            IEnumerable<Item> held = before.Of(StepItems.Main).Where(StepItems.IsHeldAnswer).ExceptBy(release.Taken, static item => item.Key);
            _own.AddRange(held.Select(static item => StepMap.Decode(item, Send.Parser).Message));
        }
    }

    public void Apply(Message handled, Outcome outcome)
    {
        _own.RemoveAll(each => ReferenceEquals(each, handled));
        _unanswered.RemoveAll(request => request.Message.StepTag == handled.StepTag);
        _start = handled.Name == StepSignal.Start ? handled.Parts[0] : _start;
        foreach (Send send in outcome.Sends)
        {
            switch (send.Message)
            {
                case { Name: StepSignal.Next }:
                case { } late when StepTags.IsLate(late.StepTag):
                    _own.AddRange(send.AfterErasure == 0 ? [send.Message] : []);
                    break;
                case { Name: StepSignal.Ended }:
                    _end = send.Message.Answer;
                    break;
                case { Name: StepSignal.Cancel }:
                    CancelledChildren.Add(IdOf(send));
                    break;
                case { StepTag: not 0 }:
                    _unanswered.Add(send);
                    break;
            }
        }
    }

    private static string IdOf(Send send) => send.Entity.ToStringUtf8().Split('/', 2)[1];
}
